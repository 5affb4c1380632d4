-- The order selects the index of SKUs. While the table is empty, any other index of undeleted products would be just as cheap.
SELECT p.sku, CASE WHEN p.components IS NOT NULL AND p.status = 'active' AND EXISTS (
    -- The limit is the largest number of components. Without it, PostgreSQL would expect 100.
    SELECT FROM (SELECT value ->> 'sku' AS sku FROM json_array_elements(p.components) LIMIT 16) AS component, LATERAL (
        SELECT status FROM stanchion_catalog.products WHERE sku = ANY (ARRAY[component.sku]) AND deleted_at IS NULL ORDER BY sku LIMIT 1
    ) AS part
    WHERE part.status = 'archived'
) THEN 'archived' ELSE p.status END
FROM unnest((SELECT $1::text[])) AS wanted (sku), LATERAL (
    SELECT sku, status, components FROM stanchion_catalog.products
    WHERE sku = ANY (ARRAY[wanted.sku]) AND deleted_at IS NULL ORDER BY sku LIMIT 1
) AS p
