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
), candidates AS MATERIALIZED (
    SELECT sku, first_sku, first_epoch, CASE WHEN has_units THEN on_hand END AS on_hand, (
        SELECT d.day FROM stanchion_stock.daily_sales AS d
        WHERE d.sku = first_sku AND d.epoch = first_epoch AND d.sold + d.demand > 0 ORDER BY d.day DESC LIMIT 1
    ) AS last_day
    FROM skus WHERE created_at + $6 <= now() AND CASE WHEN has_units THEN available > 0 ELSE is_for_sale END
), listed AS (
    SELECT sku, on_hand, last_day, -coalesce(on_hand, 0) AS place FROM candidates
    WHERE (last_day IS NULL OR last_day < $5) AND (on_hand IS NULL OR (
        SELECT t.since <= $7 FROM stanchion_stock.times_on_sale AS t WHERE t.sku = first_sku AND t.epoch = first_epoch
    ))
    AND NOT EXISTS (SELECT 1 FROM excused AS e WHERE e.sku = candidates.sku) --? postgres
    AND sku NOT IN excused --? !postgres
)
