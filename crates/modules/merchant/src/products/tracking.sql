-- Finds those of the SKUs $1 that have an untracked variant, and those that have ever had units.
SELECT sku, true AS is_untracked FROM stanchion_catalog.variants WHERE sku {in texts $1} AND NOT track_stock
UNION ALL
SELECT s.sku, false FROM stanchion_stock.stock AS s
WHERE s.sku {in texts $1} AND coalesce(
    -- The movements that the retention has removed may have had units.
    (SELECT true FROM stanchion_stock.opening_balances AS b WHERE b.sku = s.sku LIMIT 1),
    (SELECT true FROM stanchion_stock.stock_movements AS m WHERE m.sku = s.sku AND (m.on_hand_delta <> 0 OR m.reserved_delta <> 0) LIMIT 1),
    false
)
