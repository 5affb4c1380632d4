-- The products of the bundles that contain one of the SKUs in the JSON array $1. It reads all
-- bundles.
SELECT product_id FROM stanchion_catalog.variants
WHERE sku {in SELECT b.sku FROM stanchion_stock.stock AS b
    INDEXED BY stanchion_stock_bundles --? !postgres
    CROSS JOIN jsonb_array_elements(b.components) AS part
    WHERE b.components IS NOT NULL AND part.value ->> 'sku' IN (SELECT value FROM jsonb_array_elements_text($1::jsonb))
}
