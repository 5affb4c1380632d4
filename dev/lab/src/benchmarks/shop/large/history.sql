-- Gives a new shop a past: stock for every variant, and a year of shipped orders with everything
-- that the server derives from them. The caller sets `lab.orders` to their number.
SET LOCAL work_mem = '256MB';
SET LOCAL maintenance_work_mem = '256MB';
SET LOCAL temp_buffers = '512MB';
SELECT setseed(0);

-- Unlike an UPDATE, this leaves no dead rows, which would count toward the size of the database.
ALTER TABLE stanchion_catalog.variants
    ALTER created_at TYPE timestamptz USING now() - interval '366 days',
    ALTER cost TYPE bigint USING regular_price / 2;

-- The variants by popularity. Every tenth one is nearly or completely sold out.
CREATE TEMPORARY TABLE ranked AS
SELECT sku, rank, CASE WHEN rank % 10 = 0 THEN rank / 10 % 20 ELSE 10000 END AS on_hand
FROM (SELECT sku, row_number() OVER (ORDER BY random()) AS rank FROM stanchion_catalog.variants) AS shuffled;

-- An order has one to three lines. A tenth of the variants gets nearly half of them.
CREATE TEMPORARY TABLE picks AS
SELECT DISTINCT number, 1 + floor((SELECT count(*) FROM ranked) * random() ^ 3)::bigint AS rank
FROM generate_series(1, current_setting('lab.orders')::int) AS number, generate_series(0, number % 3);
ANALYZE ranked, picks;

CREATE TEMPORARY TABLE lines AS
SELECT number, sku, 1 + (number % 5 = 0)::int AS quantity, to_timestamp(second) AS at, second, second / 86400 AS day,
    (lpad(to_hex(second * 1000), 12, '0') || '70008' || lpad(to_hex(number), 15, '0'))::uuid AS id
FROM (
    SELECT number, sku,
        (SELECT extract(epoch FROM now())::bigint - 60) - number::bigint * 365 * 86400 / (SELECT max(number) FROM picks) AS second
    FROM picks JOIN ranked USING (rank)
) AS timed;
ANALYZE lines;

INSERT INTO stanchion_stock.reservations (id, state, version, held_version, tallied_version, reference,
    created_at, confirmed_at, settled_at, expires_at, lines, ordered_lines, tally)
SELECT id, 'fulfilled', 3, 1, 3, 'order-' || number, at, at, at, at + interval '15 minutes',
    jsonb_agg(jsonb_build_object('sku', sku, 'quantity', quantity, 'fulfilled', quantity) ORDER BY sku),
    jsonb_agg(jsonb_build_object('sku', sku, 'quantity', quantity) ORDER BY sku),
    json_agg(json_build_object('at', second, 'day', day, 'demand', quantity, 'name', json_build_array(sku, 0), 'sold', quantity))
FROM lines GROUP BY id, number, at ORDER BY id;

CREATE TEMPORARY TABLE totals AS
SELECT sku, on_hand, coalesce(sold, 0) AS sold, 1 + 3 * coalesce(orders, 0) AS version
FROM ranked LEFT JOIN (SELECT sku, sum(quantity) AS sold, count(*) AS orders FROM lines GROUP BY sku) AS sales USING (sku)
ORDER BY sku;

INSERT INTO stanchion_stock.stock (sku, on_hand, reserved, version, updated_at)
SELECT sku, on_hand, 0, version, now() FROM totals;

INSERT INTO stanchion_stock.stock_movements (sku, version, kind, on_hand_delta, reserved_delta, confirmed_delta, reservation_id, at)
SELECT sku, 1, 'counted', on_hand + sold, 0, 0, NULL, now() - interval '366 days' FROM totals
UNION ALL
SELECT sku, 3 * position + step - 2, kind, on_hand * quantity, reserved * quantity, confirmed * quantity, id, at
FROM (SELECT *, row_number() OVER (PARTITION BY sku ORDER BY id) AS position FROM lines) AS numbered,
    (VALUES (1, 'reserved', 0, 1, 0), (2, 'confirmed', 0, 0, 1), (3, 'fulfilled', -1, -1, -1))
        AS steps (step, kind, on_hand, reserved, confirmed)
ORDER BY 1, 2;

-- The empty SKU has the totals of the shop.
INSERT INTO stanchion_stock.daily_sales (sku, epoch, day, sold, returned, demand)
SELECT coalesce(sku, ''), 0, day, sum(quantity), 0, sum(quantity)
FROM lines GROUP BY GROUPING SETS ((day, sku), (day)) ORDER BY day, sku;

INSERT INTO stanchion_stock.times_on_sale (sku, epoch, traced_sku, traced_version, since, days, seconds, first_second)
SELECT sku, 0, sku, version, since, '{}', 0, since
FROM totals, LATERAL (SELECT CASE WHEN on_hand > 0 THEN extract(epoch FROM now())::bigint - 366 * 86400 END AS since) AS period;
