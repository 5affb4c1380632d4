-- `OFFSET 0` forces a lookup for each SKU, also in a plan that was made while the tables were
-- empty.
SELECT v.sku, CASE
    WHEN p.status <> 'active' THEN p.status
    WHEN NOT v.enabled THEN 'draft'
    WHEN v.components IS NULL THEN 'active'
    -- The components of an unreadable variant can be any text, which must not fail the other reads
    -- of a shared query.
    WHEN NOT json_valid(v.components) THEN 'active' --? !postgres
    WHEN EXISTS (
        -- The limit is the largest number of components. Without it, PostgreSQL would expect 100.
        SELECT FROM (SELECT value ->> 'sku' AS sku FROM json_array_elements(v.components) LIMIT 16) AS component --? postgres
        SELECT 1 FROM (SELECT v.components ->> (fullkey || '.sku') AS sku FROM json_each(v.components)) AS component --? !postgres
        WHERE 'archived' = (
            SELECT status FROM stanchion_catalog.products
            WHERE id = (SELECT product_id FROM stanchion_catalog.variants WHERE sku = component.sku))
    ) THEN 'archived'
    ELSE 'active'
END AS status
FROM unnest((SELECT $1::text[])) AS wanted (sku), --? postgres
    LATERAL (SELECT sku, product_id, enabled, components FROM stanchion_catalog.variants WHERE sku = wanted.sku OFFSET 0) AS v, --? postgres
    LATERAL (SELECT status FROM stanchion_catalog.products WHERE id = v.product_id OFFSET 0) AS p --? postgres
FROM stanchion_catalog.variants AS v CROSS JOIN stanchion_catalog.products AS p WHERE v.sku = $1 AND p.id = v.product_id --? !postgres
