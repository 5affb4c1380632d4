-- The bundles that contain one of the SKUs in the JSON array $1. It reads all bundles, and skips
-- those with unreadable components.
SELECT DISTINCT b.sku
FROM stanchion_stock.stock AS b, jsonb_path_query(b.components, '$[*].sku') AS part --? postgres
WHERE b.components IS NOT NULL AND part #>> '{}' IN (SELECT json_array_elements_text($1::text::json)) --? postgres
FROM stanchion_stock.stock AS b INDEXED BY stanchion_stock_bundles, --? !postgres
    json_tree(iif(json_valid(b.components), b.components, '[]')) AS part --? !postgres
WHERE b.components IS NOT NULL AND part.key = 'sku' AND part.atom IN (SELECT value FROM json_each($1)) --? !postgres
