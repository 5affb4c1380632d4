-- Returns the broken invariants of the ledger as (breach, subject, detail), from one snapshot.
WITH counted AS MATERIALIZED (
    -- Without a copy, the planner repeats the join with the balances for each held reservation.
    -- A line stands for itself if it has no components, and for its allocation at the default location if it has no others.
    SELECT r.id, r.state, r.created_at, part ->> 'sku' AS sku, coalesce(allocation ->> 'location', 'default') AS location,
        (allocation ->> 'quantity')::bigint AS quantity, (allocation ->> 'committed')::bigint AS committed
    FROM stanchion_stock.reservations AS r, jsonb_array_elements(r.lines) AS line,
        jsonb_array_elements(coalesce(line -> 'components', jsonb_build_array(line))) AS part,
        jsonb_array_elements(coalesce(part -> 'allocations', jsonb_build_array(part))) AS allocation
    WHERE part -> 'counted' IS DISTINCT FROM 'false'
), elsewhere AS NOT MATERIALIZED (
    SELECT s.sku, e.key AS location, (e.value ->> 'on_hand')::bigint AS on_hand, (e.value ->> 'reserved')::bigint AS reserved
    FROM stanchion_stock.stock AS s, jsonb_each(s.elsewhere) AS e
), balance AS MATERIALIZED (
    SELECT sku, location, CASE WHEN location = 'default' THEN '' ELSE ' at ' || location END AS place,
        sum(on_hand) AS on_hand, sum(reserved) AS reserved, sum(moved_on_hand) AS moved_on_hand, sum(moved_reserved) AS moved_reserved,
        sum(held) AS held, sum(allowed) AS allowed, max(version) AS version, max(folded) AS folded,
        sum(movements) AS movements, min(first) AS first, max(last) AS last
    FROM (
        SELECT sku::text, 'default'::text COLLATE "C" AS location, on_hand::numeric, reserved::numeric, 0::numeric AS moved_on_hand, 0::numeric AS moved_reserved,
            0::numeric AS held, greatest(backorder_limit, accepted_shortfall)::bigint AS allowed, version::bigint, 0::bigint AS folded,
            0::bigint AS movements, NULL::bigint AS first, NULL::bigint AS last
        FROM stanchion_stock.stock
        UNION ALL
        SELECT sku, location, on_hand, reserved, 0, 0, 0, 0, NULL, 0, 0, NULL, NULL FROM elsewhere
        UNION ALL
        SELECT sku, 'default', -on_hand, -reserved, 0, 0, 0, 0, NULL, 0, 0, NULL, NULL FROM elsewhere
        UNION ALL
        SELECT sku, location, 0, 0, on_hand, reserved, 0, 0, NULL, version, 0, NULL, NULL FROM stanchion_stock.opening_balances
        UNION ALL
        SELECT sku, coalesce(location, 'default'), 0, 0, sum(on_hand_delta), sum(reserved_delta), 0, 0, NULL, 0, count(*), min(version), max(version)
        FROM stanchion_stock.stock_movements GROUP BY sku, location
        UNION ALL
        SELECT sku, location, 0, 0, 0, 0, quantity, 0, NULL, 0, 0, NULL, NULL FROM counted WHERE state = 'held'
    ) AS combined
    GROUP BY sku, location
), versions AS (
    SELECT sku, coalesce(max(version), 0) AS version, max(folded) AS folded, sum(movements) AS movements, min(first) AS first, max(last) AS last
    FROM balance GROUP BY sku
), horizon AS (
    -- Some movements of a reservation from before this time may be part of opening balances, so it cannot be compared with them.
    SELECT coalesce(max(moved_at), '-infinity') AS at FROM stanchion_stock.opening_balances
), due AS (
    -- What a reservation should have moved, and the negative of what it has moved.
    SELECT id, sku, location, 'reserved' AS kind, 0 AS sold, quantity AS units FROM counted WHERE created_at > (SELECT at FROM horizon)
    UNION ALL
    SELECT id, sku, location, state, coalesce(committed, 0), quantity FROM counted WHERE state <> 'held' AND created_at > (SELECT at FROM horizon)
    UNION ALL
    SELECT reservation_id, sku, coalesce(location, 'default'), CASE WHEN kind = 'amended' THEN 'reserved' ELSE kind END, on_hand_delta,
        CASE WHEN kind IN ('reserved', 'amended') THEN -reserved_delta ELSE reserved_delta END
    FROM stanchion_stock.stock_movements
    WHERE reservation_id IS NOT NULL AND at > (SELECT at FROM horizon)
), off AS (
    SELECT id, sku, location, kind, sum(units) AS units FROM due GROUP BY id, sku, location, kind HAVING sum(units) <> 0 OR sum(sold) <> 0
), contained AS (
    SELECT sku, sum(stored) AS stored, sum(found) AS found
    FROM (
        SELECT sku::text, bundle_count::bigint AS stored, 0 AS found FROM stanchion_stock.stock WHERE bundle_count > 0
        UNION ALL
        SELECT component ->> 'sku', 0, 1 FROM stanchion_stock.stock, jsonb_array_elements(components) AS component WHERE components IS NOT NULL
    ) AS combined
    GROUP BY sku
)
SELECT 'on_hand', sku, format('%s on hand%s, the movements add up to %s', on_hand, place, moved_on_hand)
FROM balance WHERE on_hand <> moved_on_hand
UNION ALL
SELECT 'reserved', sku, format('%s reserved%s, the movements add up to %s', reserved, place, moved_reserved)
FROM balance WHERE reserved <> moved_reserved
UNION ALL
SELECT 'versions', sku, format('at version %s with %s movements, %s to %s', version, movements, coalesce(first, 0), coalesce(last, 0))
FROM versions WHERE folded + movements <> version OR first <> folded + 1 OR last <> version
UNION ALL
SELECT 'bounds', sku, format('%s on hand%s, %s reserved', on_hand, place, reserved)
FROM balance WHERE reserved < 0 OR reserved - on_hand > allowed
UNION ALL
SELECT 'held', sku, format('%s reserved%s, the held lines add up to %s', reserved, place, held)
FROM balance WHERE reserved <> held
UNION ALL
SELECT 'location', sku, format('%s on hand%s, which does not exist', on_hand, place)
FROM balance WHERE on_hand <> 0 AND location <> 'default' AND location NOT IN (SELECT code FROM stanchion_stock.locations)
UNION ALL
SELECT 'bundle', sku, format('a component of %s bundles, but its row counts %s', found, stored) FROM contained WHERE stored <> found
UNION ALL
SELECT 'reservation', id::text,
    format('the movement %s of %s%s is %s', kind, sku, ' at ' || nullif(location, 'default'), CASE WHEN units > 0 THEN 'missing' ELSE 'unexpected' END)
FROM off
WHERE NOT EXISTS (SELECT FROM stanchion_stock.reservations AS r WHERE r.id = off.id AND r.created_at <= (SELECT at FROM horizon))
UNION ALL
SELECT 'blocked_reservation', l.id::text, format('%s units of %s%s cannot be released, because fewer are reserved', l.quantity, l.sku, b.place)
FROM counted AS l
JOIN balance AS b ON b.sku = l.sku AND b.location = l.location
WHERE l.state = 'held' AND b.reserved < b.held AND b.reserved < l.quantity
UNION ALL
SELECT 'overdue_reservation', id::text, format('still held %s s after its expiry', floor(extract(epoch FROM now() - expires_at)))
FROM stanchion_stock.reservations WHERE state = 'held' AND expires_at < now() - interval '10 minutes'
UNION ALL
SELECT 'late_commit', id::text, format('committed %s s after its expiry', floor(extract(epoch FROM settled_at - expires_at)))
FROM stanchion_stock.reservations WHERE state = 'committed' AND settled_at >= expires_at
LIMIT $1
