-- The order selects the index of SKUs. While the table is empty, any other index of undeleted products would be just as cheap.
SELECT p.sku, p.status
FROM unnest((SELECT $1::text[])) AS wanted (sku), LATERAL (
    SELECT sku, status FROM stanchion_catalog.products WHERE sku = ANY (ARRAY[wanted.sku]) AND deleted_at IS NULL ORDER BY sku LIMIT 1
) AS p
