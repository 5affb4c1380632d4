-- The components that have never sold alone, each with the fewest units that one of its bundles
-- needs.
SELECT s.sku, min(CAST(c.value ->> 'quantity' AS bigint)) AS units
FROM stanchion_stock.stock AS b
CROSS JOIN LATERAL (SELECT value FROM jsonb_array_elements(b.components) LIMIT 16) AS c --? postgres
INDEXED BY stanchion_stock_bundles CROSS JOIN json_each(b.components) AS c --? !postgres
JOIN stanchion_stock.stock AS s ON s.sku = c.value ->> 'sku'
LEFT JOIN stanchion_stock.former_skus AS f ON f.present_sku = s.sku AND f.present_epoch = s.epoch AND f.position = 0
WHERE b.components IS NOT NULL AND NOT EXISTS (
    SELECT 1 FROM stanchion_stock.daily_sales AS d
    WHERE d.sku = coalesce(f.sku, s.sku) AND d.epoch = coalesce(f.epoch, s.epoch) AND d.sold > 0
)
GROUP BY s.sku
