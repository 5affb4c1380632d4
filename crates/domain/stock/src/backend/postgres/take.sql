-- Reserves one line. PostgreSQL checks the condition again after a wait for the row lock, so the latest row decides.
-- A row that would fall to its low-stock threshold is left to the strategy with locks, which announces the level. So is an
-- uncounted SKU, one with a choice of locations, and one that an earlier product had. A bundle has no units, so it fails the first condition.
WITH taken AS (
    UPDATE stanchion_stock.stock
    SET reserved = reserved + :quantity, version = version + 1, updated_at = clock_timestamp()
    WHERE sku = :sku AND on_hand - reserved - :quantity > low_stock AND elsewhere IS NULL AND epoch = 0
        AND (SELECT sku FROM ({uncounted}) AS u WHERE sku = ANY (ARRAY[:sku]) ORDER BY sku LIMIT 1) IS NULL --? uncounted
        AND (SELECT set_config('lock_timeout', :lock_timeout_ms, true)) IS NOT NULL --? limited
    RETURNING sku, version, updated_at
), made AS (
    INSERT INTO stanchion_stock.reservations (id, state, lines, created_at, expires_at, reference)
    SELECT :id, 'held', :lines::jsonb, updated_at, updated_at + :ttl_us * interval '1 microsecond', :reference::text FROM taken
    RETURNING created_at, expires_at
), moved AS (
    INSERT INTO stanchion_stock.stock_movements
        (sku, version, kind, on_hand_delta, reserved_delta, reservation_id, at)
    SELECT sku, version, 'reserved', 0, :quantity, :id, updated_at FROM taken
), kept AS ( --? keyed
    INSERT INTO stanchion_stock.requests (caller, route, key, fingerprint, outcome, expires_at) --? keyed
    SELECT :caller, :route, :key, :fingerprint, :outcome, created_at + :keep_us * interval '1 microsecond' --? keyed
    FROM made --? keyed
)
SELECT created_at, expires_at FROM made
