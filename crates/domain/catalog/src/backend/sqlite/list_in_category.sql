-- Merges the first page of the subtree with that of its collections. SQLite leaves the index range of a category as soon as its next
-- product no longer fits on the page.
WITH RECURSIVE tree (name) AS (
    SELECT :category
    UNION
    SELECT c.name FROM tree JOIN stanchion_catalog_categories AS c ON c.parent = tree.name
), categorized AS (
    SELECT p.number FROM stanchion_catalog_products AS p
    INDEXED BY stanchion_catalog_products_newest_in_category --? newest !sku
    INDEXED BY stanchion_catalog_products_by_name_in_category --? name !sku
    INDEXED BY stanchion_catalog_products_by_name_in_category --? -name !sku
    INDEXED BY stanchion_catalog_products_by_price_in_category --? price !sku
    INDEXED BY stanchion_catalog_products_by_price_in_category --? -price !sku
    INDEXED BY stanchion_catalog_products_by_popularity_in_category --? popular !sku
    {filter}
      AND p.category IN tree
    ORDER BY
    {order}
), collected AS (
    SELECT p.number
    FROM (SELECT DISTINCT product_id FROM stanchion_catalog_collections WHERE category IN tree AND status = :status) AS m
    CROSS JOIN stanchion_catalog_products AS p ON p.id = m.product_id
    {filter}
    ORDER BY
    {order}
)
SELECT
    {product}
FROM stanchion_catalog_products AS p NOT INDEXED
WHERE p.number IN (SELECT number FROM categorized UNION ALL SELECT number FROM collected)
ORDER BY
{order}
