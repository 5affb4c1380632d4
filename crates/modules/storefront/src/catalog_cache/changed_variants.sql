-- The variants that have one of the SKUs $1, or belong to one of the products $2. Both are JSON
-- arrays.
SELECT v.product_id, v.sku, coalesce(s.bundle_count, 0) > 0 AS is_component
FROM stanchion_catalog.variants AS v
LEFT JOIN stanchion_stock.stock AS s ON s.sku = v.sku
WHERE v.sku {in texts $1} OR v.product_id {in ids $2}
