-- The outer query reads the clock after the rows are locked. It returns one row even if no SKU
-- exists. `$2` can shorten the lock timeout for the rest of the transaction.
WITH found AS (
    SELECT sku, on_hand, reserved, version, low_stock, updated_at, backorder_limit, shortage_version,
        default_stocked, bundle_count, elsewhere::text, components::text, has_own_low_stock, confirmed, has_backorder_limit,
        unsellable::text, epoch, imported_reservation, safety_stock, has_own_safety_stock, preorder, restock_expected_at,
        counted_arrivals, counted_departures, max_per_bundle
    FROM stanchion_stock.stock
    WHERE sku = ANY ((SELECT $1::text[])::text[])
        AND (SELECT set_config('lock_timeout', coalesce($2, current_setting('lock_timeout')), true)) IS NOT NULL
    ORDER BY sku
    FOR NO KEY UPDATE
)
SELECT clock_timestamp(), found.*, statement_timestamp() AS asked_at
FROM (VALUES (1)) AS always
LEFT JOIN found ON true
