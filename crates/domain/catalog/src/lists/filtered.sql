-- Finds the products that match the filters, and sorts them. `MATERIALIZED` keeps the planner from walking an index of the whole catalog.
-- `keyed` means that ids, slugs or SKUs leave at most 200 products. Otherwise the categories are the start.
WITH RECURSIVE tree (key) AS (
    SELECT key FROM stanchion_catalog.categories WHERE key {in texts $9}
    UNION
    SELECT c.key FROM tree JOIN stanchion_catalog.categories AS c ON c.parent = tree.key
), found AS MATERIALIZED (
    SELECT p.id, p.listing, p.name_key, p.popularity FROM stanchion_catalog.products AS p
    WHERE true
        AND p.id {in ids $6} --? ids
        AND p.slug {in texts $7} --? slugs
        AND p.id {in SELECT product_id FROM stanchion_catalog.variants WHERE sku {in texts $8} AND (enabled OR NOT $10)} --? skus
        AND EXISTS (SELECT 1 FROM jsonb_array_elements_text(p.categories) WHERE value IN (SELECT key FROM tree)) --? keyed categories postgres
        AND EXISTS (SELECT 1 FROM json_each(p.categories) WHERE value IN (SELECT tree.key FROM tree)) --? keyed categories !postgres
        AND p.id {in SELECT product_id FROM stanchion_catalog.memberships --? !keyed !newest
            WHERE category {in SELECT key FROM tree} AND listing {in texts $1}} --? !keyed !newest
        -- The memberships are ordered by age, so a page of each category is enough. The order forces their index, as in `all.sql`.
        AND p.id {in SELECT m.product_id FROM tree --? !keyed newest
            CROSS JOIN json_array_elements_text($1::text::json) AS wanted (listing) CROSS JOIN LATERAL ( --? !keyed newest postgres
            CROSS JOIN json_each($1) AS wanted CROSS JOIN stanchion_catalog.memberships AS m --? !keyed newest !postgres
            WHERE m.category = tree.key AND m.listing = wanted.value AND m.product_id IN ( --? !keyed newest !postgres
                SELECT product_id FROM stanchion_catalog.memberships --? !keyed newest
                WHERE category = ANY (ARRAY[tree.key]) AND listing = wanted.listing --? !keyed newest postgres
                WHERE category = tree.key AND listing = wanted.value --? !keyed newest !postgres
                    AND product_id < $3 --? !keyed newest after
                ORDER BY category DESC, product_id DESC LIMIT $2 --? !keyed newest
            ) AS m} --? !keyed newest postgres
            )} --? !keyed newest !postgres
)
SELECT p.id,
    p.name_key, CAST(0 AS bigint) AS popularity --? by_name
    '' AS name_key, p.popularity --? popular
    '' AS name_key, CAST(0 AS bigint) AS popularity --? newest
FROM found AS p
WHERE p.listing {in texts $1}
    AND p.id < $3 --? after newest
    AND (p.name_key, p.id) > ($4, $3) --? after name
    AND (p.name_key, p.id) < ($4, $3) --? after -name
    AND (p.popularity, p.id) < ($5, $3) --? after popular
ORDER BY
    p.id DESC --? newest
    p.name_key, p.id --? name
    p.name_key DESC, p.id DESC --? -name
    p.popularity DESC, p.id DESC --? popular
LIMIT $2
