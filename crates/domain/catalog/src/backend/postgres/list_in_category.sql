-- Merges the first page of each category of the subtree with the products of its collections.
-- `ANY` and the order by category force the index of the category. With `=` the planner can walk an index of the whole catalog, to its end
-- for an empty category. `MATERIALIZED` prevents the same for collections.
WITH RECURSIVE tree (name) AS (
    SELECT :category::text
    UNION
    SELECT c.name FROM stanchion_catalog.categories AS c JOIN tree ON c.parent = tree.name
), collected AS MATERIALIZED (
    SELECT id, sku, status, deleted_at, name_key, price_amount, popularity
    FROM stanchion_catalog.products
    WHERE id = ANY (ARRAY(
        SELECT product_id FROM stanchion_catalog.collections WHERE category = ANY (ARRAY(SELECT name FROM tree)) AND status = :status))
), categorized AS (
    SELECT p.* FROM tree, LATERAL (
        SELECT
        {keys}
        FROM stanchion_catalog.products AS p
        {filter}
          AND p.category = ANY (ARRAY[tree.name])
        ORDER BY
        p.category, --? name
        p.category, --? price
        p.category DESC, --? !name !price
        {order}
    ) AS p
    ORDER BY
    {order}
), candidates AS (
    SELECT * FROM categorized
    UNION (
        SELECT
        {keys}
        FROM collected AS p
        {filter}
        ORDER BY
        {order}
    )
)
SELECT
    {product}
FROM stanchion_catalog.products AS p
WHERE p.id = ANY (ARRAY(
    SELECT p.id FROM candidates AS p ORDER BY
    {order}
))
ORDER BY
{order}
