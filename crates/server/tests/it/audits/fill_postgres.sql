-- Creates :skus SKUs with 100 movements each: one delivery, then 39 reservations of two units,
-- alternately shipped and released, and one reservation that stays held.
INSERT INTO stanchion_stock.stock (sku, on_hand, reserved, version, updated_at)
SELECT 'S-' || s, 960, 2, 100, now() FROM generate_series(1, :skus) AS s;
INSERT INTO stanchion_stock.reservations (id, state, lines, created_at, expires_at, settled_at)
SELECT lpad(to_hex(s * 50 + r), 32, '0')::uuid,
    CASE WHEN r = 40 THEN 'held' WHEN r % 2 = 1 THEN 'fulfilled' ELSE 'released' END,
    CASE WHEN r % 2 = 1 THEN format('[{"sku": "S-%s", "quantity": 2, "fulfilled": 2}]', s)
        ELSE format('[{"sku": "S-%s", "quantity": 2}]', s) END::jsonb,
    now(), now() + interval '1 day', CASE WHEN r < 40 THEN now() END
FROM generate_series(1, :skus) AS s, generate_series(1, 40) AS r;
INSERT INTO stanchion_stock.stock_movements (sku, version, kind, on_hand_delta, reserved_delta, confirmed_delta, reservation_id, at)
SELECT 'S-' || s, v,
    CASE WHEN v = 1 THEN 'received' WHEN v % 5 = 3 THEN 'confirmed' WHEN v % 5 = 4 THEN 'fulfilled' WHEN v % 5 = 1 THEN 'released'
        ELSE 'reserved' END,
    CASE WHEN v = 1 THEN 1000 WHEN v % 5 = 4 THEN -2 ELSE 0 END,
    CASE WHEN v = 1 OR v % 5 = 3 THEN 0 WHEN v % 5 IN (0, 2) THEN 2 ELSE -2 END,
    CASE v % 5 WHEN 3 THEN 2 WHEN 4 THEN -2 ELSE 0 END,
    CASE WHEN v > 1 THEN lpad(to_hex(s * 50 + v / 5 + (v + 3) / 5), 32, '0')::uuid END, now()
FROM generate_series(1, :skus) AS s, generate_series(1, 100) AS v;
