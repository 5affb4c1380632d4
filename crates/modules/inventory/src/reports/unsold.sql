-- The variants that are older than $6, and have not sold since the day $5. Those with units must
-- have been on sale since the time $7, in seconds, or a best seller would be listed when it is
-- restocked after a long wait. A bundle was sold out if one of its components was. If it has ever
-- sold, that also explains why its other components have not.
, interrupted AS (
    SELECT p.bundle FROM parts AS p
    LEFT JOIN stanchion_stock.stock AS s ON s.sku = p.sku
    LEFT JOIN stanchion_stock.former_skus AS f ON f.present_sku = s.sku AND f.present_epoch = s.epoch AND f.position = 0
    LEFT JOIN stanchion_stock.times_on_sale AS t ON t.sku = coalesce(f.sku, s.sku) AND t.epoch = coalesce(f.epoch, s.epoch)
    WHERE t.since IS NULL OR t.since > $7
), excused AS (
    SELECT bundle AS sku FROM interrupted
    UNION
    SELECT sku FROM parts WHERE bundle IN (SELECT bundle FROM interrupted) AND EXISTS (
        SELECT 1 FROM stanchion_stock.daily_sales AS d WHERE d.sku = bundle_first_sku AND d.epoch = bundle_first_epoch AND d.sold > 0
    )
), listed AS (
    SELECT k.sku, k.first_sku, k.first_epoch, CASE WHEN has_units THEN on_hand END AS on_hand,
        CASE WHEN has_units THEN -on_hand ELSE 0 END AS place
    FROM skus AS k LEFT JOIN stanchion_stock.times_on_sale AS t ON t.sku = k.first_sku AND t.epoch = k.first_epoch
    WHERE created_at + $6 <= now() AND CASE WHEN has_units THEN available > 0 AND t.since <= $7 ELSE is_for_sale END
    AND NOT EXISTS (
        SELECT 1 FROM stanchion_stock.daily_sales AS d
        WHERE d.sku = k.first_sku AND d.epoch = k.first_epoch AND d.day >= $5 AND d.sold + d.demand > 0
    )
    AND NOT EXISTS (SELECT 1 FROM excused AS e WHERE e.sku = k.sku) --? postgres
    AND k.sku NOT IN excused --? !postgres
)
