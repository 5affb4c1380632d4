-- The outer query reads the clock after the rows are locked. It returns one row even if no SKU exists.
-- The lock timeout is set in the same statement, because a statement of its own would cost a round trip.
WITH found AS (
    SELECT s.sku, s.on_hand, s.reserved, s.version, s.low_stock, s.updated_at,
        s.backorder_limit, s.shortage_version, s.default_stocked, s.bundle_count, s.elsewhere::text, s.components::text,
        s.has_own_low_stock, s.confirmed, s.has_backorder_limit, s.unsellable::text, s.epoch, s.imported_reservation
    FROM stanchion_stock.stock AS s
    WHERE s.sku = ANY ((SELECT :skus::text[])::text[])
        AND (SELECT set_config('lock_timeout', :lock_timeout_ms, true)) IS NOT NULL --? limited
    ORDER BY s.sku
    FOR NO KEY UPDATE --? locked
)
SELECT clock_timestamp() AS now, f.*
FROM (VALUES (1)) AS always
LEFT JOIN found AS f ON true
-- An uncounted SKU is a row without figures.
UNION ALL --? uncounted
SELECT clock_timestamp(), u.sku, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, --? uncounted
    NULL, NULL, NULL, NULL, NULL --? uncounted
FROM unnest((SELECT :skus::text[])) AS wanted (sku), --? uncounted
    LATERAL (SELECT sku FROM ({uncounted}) AS u WHERE sku = ANY (ARRAY[wanted.sku]) ORDER BY sku LIMIT 1) AS u --? uncounted
