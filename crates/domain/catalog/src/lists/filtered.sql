-- Finds the products that match the filters, and sorts them. `MATERIALIZED` keeps the planner from
-- walking an index of the whole catalog. Ids, slugs or SKUs leave at most 200 products, whose
-- `categories` are then checked. Without them, the search starts at the categories' products
-- (`from_categories`).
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
        AND EXISTS (SELECT 1 FROM jsonb_array_elements_text(p.categories) WHERE value IN (SELECT tree.key FROM tree)) --? categories
        AND p.id {in SELECT product_id FROM stanchion_catalog.memberships WHERE category {in SELECT key FROM tree} AND listing {in texts $1}} --? from_categories
)
SELECT p.id, {keys} FROM found AS p
WHERE p.listing {in texts $1}
    AND {after} --? after
ORDER BY {order} LIMIT $2
