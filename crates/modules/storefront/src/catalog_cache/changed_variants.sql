-- The variants that have one of the SKUs $1, or belong to one of the products $2. Both are JSON arrays.
SELECT v.product_id, v.sku, coalesce(s.bundle_count, 0) > 0 AS is_component
FROM stanchion_catalog.variants AS v
LEFT JOIN stanchion_stock.stock AS s ON s.sku = v.sku
WHERE v.sku = ANY (ARRAY(SELECT jsonb_array_elements_text($1::jsonb))) --? postgres
    OR v.product_id = ANY (ARRAY(SELECT jsonb_array_elements_text($2::jsonb)::uuid)) --? postgres
WHERE v.sku IN (SELECT value FROM json_each($1)) --? !postgres
    OR v.product_id IN (SELECT unhex(value, '-') FROM json_each($2)) --? !postgres
