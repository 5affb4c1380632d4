-- Finds the newest products of the categories $9 and of their descendants. The memberships are
-- ordered by age, so a page of each category is enough. `ANY` and the order force their index, as
-- in `all.sql`.
WITH RECURSIVE tree (key) AS (
    SELECT key FROM stanchion_catalog.categories WHERE key {in texts $9}
    UNION
    SELECT c.key FROM tree JOIN stanchion_catalog.categories AS c ON c.parent = tree.key
), found AS MATERIALIZED (
    SELECT p.id, p.listing FROM stanchion_catalog.products AS p
    WHERE p.id {in SELECT m.product_id FROM tree
        CROSS JOIN json_array_elements_text($1::text::json) AS wanted
        CROSS JOIN LATERAL ( --? postgres
        CROSS JOIN stanchion_catalog.memberships AS m WHERE m.category = tree.key AND m.listing = wanted.value AND m.product_id IN ( --? !postgres
            SELECT product_id FROM stanchion_catalog.memberships
            WHERE category = ANY (ARRAY[tree.key]) --? postgres
            WHERE category = tree.key --? !postgres
                AND listing = wanted.value
                AND product_id < $3 --? after
            ORDER BY category DESC, product_id DESC LIMIT $2
        )
        AS m --? postgres
    }
)
SELECT p.id, '' AS name_key, CAST(0 AS bigint) AS popularity FROM found AS p
WHERE p.listing {in texts $1}
ORDER BY p.id DESC LIMIT $2
