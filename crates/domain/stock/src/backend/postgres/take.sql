-- Reserves `$2` units of the SKU `$1`. PostgreSQL checks the condition again after a wait for the
-- row lock, so the latest row decides. A row that would become low, not counting its safety stock,
-- is left to the strategy with locks, which announces the level. So is an uncounted SKU, one with a
-- choice of locations, one that an earlier product had, and one that would have too few units for a
-- bundle. A bundle has no units, so it fails the first condition.
WITH taken AS (
    UPDATE stanchion_stock.stock
    SET reserved = reserved + $2, version = version + 1, updated_at = clock_timestamp()
    WHERE sku = $1 AND on_hand - reserved - $2 > low_stock + safety_stock AND elsewhere IS NULL AND epoch = 0
        AND on_hand - reserved - $2 >= max_per_bundle + safety_stock
        AND (SELECT sku FROM ({uncounted}) AS u WHERE sku = ANY (ARRAY[$1]) ORDER BY sku LIMIT 1) IS NULL
        AND (SELECT set_config('lock_timeout', coalesce($3, current_setting('lock_timeout')), true)) IS NOT NULL
    RETURNING sku, version, updated_at
), made AS (
    INSERT INTO stanchion_stock.reservations (id, state, lines, created_at, expires_at, reference)
    SELECT $4, 'held', $5::jsonb, updated_at, updated_at + $6 * interval '1 microsecond', $7::text FROM taken
    RETURNING created_at, expires_at
), moved AS (
    INSERT INTO stanchion_stock.stock_movements (sku, version, kind, on_hand_delta, reserved_delta, reservation_id, at)
    SELECT sku, version, 'reserved', 0, $2, $4, updated_at FROM taken
), noted AS (
    {note}
), kept AS (
    INSERT INTO stanchion_stock.requests (caller, route, key, fingerprint, outcome, expires_at)
    SELECT $8, $9, $10::text, $11, $12, created_at + $13 * interval '1 microsecond' FROM made
    WHERE $10 IS NOT NULL
)
SELECT created_at, expires_at FROM made
