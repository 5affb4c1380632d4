-- The products of the bundles that contain one of the SKUs in the JSON array $1. It reads all bundles.
SELECT product_id FROM stanchion_catalog.variants
WHERE sku = ANY (ARRAY( --? postgres
    SELECT b.sku FROM stanchion_stock.stock AS b, jsonb_array_elements(b.components) AS part --? postgres
    WHERE b.components IS NOT NULL AND part.value ->> 'sku' IN (SELECT jsonb_array_elements_text($1::jsonb)) --? postgres
)) --? postgres
WHERE sku IN ( --? !postgres
    SELECT b.sku FROM stanchion_stock.stock AS b INDEXED BY stanchion_stock_bundles, json_each(b.components) AS part --? !postgres
    WHERE b.components IS NOT NULL AND part.value ->> '$.sku' IN (SELECT value FROM json_each($1)) --? !postgres
) --? !postgres
