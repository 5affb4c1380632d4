-- Returns the broken invariants of the ledger as (breach, subject, detail), from one snapshot.
-- The tables are combined by sorting, because SQLite would compare each pair of rows in a FULL JOIN.
WITH counted AS NOT MATERIALIZED (
    -- A line stands for itself if it has no components, and for its allocation at the default location if it has no others.
    SELECT r.id, r.state, r.created_at_us, part.value ->> '$.sku' AS sku, coalesce(allocation.value ->> '$.location', 'default') AS location,
        allocation.value ->> '$.quantity' AS quantity, allocation.value ->> '$.committed' AS committed
    FROM stanchion_stock_reservations AS r, json_each(r.lines) AS line,
        json_each(coalesce(line.value -> '$.components', json_array(line.value))) AS part,
        json_each(coalesce(part.value -> '$.allocations', json_array(part.value))) AS allocation
    WHERE part.value ->> '$.counted' IS NOT 0
), elsewhere AS NOT MATERIALIZED (
    SELECT s.sku, e.key AS location, e.value ->> '$.on_hand' AS on_hand, e.value ->> '$.reserved' AS reserved
    FROM stanchion_stock_stock AS s, json_each(s.elsewhere) AS e
), balance AS MATERIALIZED (
    SELECT sku, location, iif(location = 'default', '', ' at ' || location) AS place,
        sum(on_hand) AS on_hand, sum(reserved) AS reserved, sum(moved_on_hand) AS moved_on_hand, sum(moved_reserved) AS moved_reserved,
        coalesce(sum(held), 0) AS held, sum(allowed) AS allowed, max(version) AS version, max(folded) AS folded,
        sum(movements) AS movements, min(first) AS first, max(last) AS last
    FROM (
        SELECT sku, 'default' AS location, on_hand, reserved, 0 AS moved_on_hand, 0 AS moved_reserved,
            0 AS held, max(backorder_limit, accepted_shortfall) AS allowed, version, 0 AS folded, 0 AS movements, NULL AS first, NULL AS last
        FROM stanchion_stock_stock
        UNION ALL
        SELECT sku, location, on_hand, reserved, 0, 0, 0, 0, NULL, 0, 0, NULL, NULL FROM elsewhere
        UNION ALL
        SELECT sku, 'default', -on_hand, -reserved, 0, 0, 0, 0, NULL, 0, 0, NULL, NULL FROM elsewhere
        UNION ALL
        SELECT sku, location, 0, 0, on_hand, reserved, 0, 0, NULL, version, 0, NULL, NULL FROM stanchion_stock_opening_balances
        UNION ALL
        SELECT sku, coalesce(location, 'default'), 0, 0, sum(on_hand_delta), sum(reserved_delta), 0, 0, NULL, 0, count(*), min(version), max(version)
        FROM stanchion_stock_stock_movements GROUP BY sku, location
        UNION ALL
        SELECT sku, location, 0, 0, 0, 0, quantity, 0, NULL, 0, 0, NULL, NULL FROM counted WHERE state = 'held' AND sku IS NOT NULL
    )
    GROUP BY sku, location
), versions AS (
    SELECT sku, coalesce(max(version), 0) AS version, max(folded) AS folded, sum(movements) AS movements, min(first) AS first, max(last) AS last
    FROM balance GROUP BY sku
), horizon AS MATERIALIZED (
    -- Some movements of a reservation from before this time may be part of opening balances, so it cannot be compared with them.
    SELECT coalesce(max(moved_at_us), -1) AS at_us FROM stanchion_stock_opening_balances
), due AS (
    -- What a reservation should have moved, and the negative of what it has moved.
    SELECT id, sku, location, 'reserved' AS kind, 0 AS sold, quantity AS units FROM counted WHERE created_at_us > (SELECT at_us FROM horizon)
    UNION ALL
    SELECT id, sku, location, state, coalesce(committed, 0), quantity
    FROM counted WHERE state <> 'held' AND created_at_us > (SELECT at_us FROM horizon)
    UNION ALL
    SELECT reservation_id, sku, coalesce(location, 'default'), iif(kind = 'amended', 'reserved', kind), on_hand_delta,
        iif(kind IN ('reserved', 'amended'), -reserved_delta, reserved_delta)
    FROM stanchion_stock_stock_movements
    WHERE reservation_id IS NOT NULL AND at_us > (SELECT at_us FROM horizon)
), off AS (
    SELECT id, sku, location, kind, sum(units) AS units FROM due GROUP BY id, sku, location, kind HAVING sum(units) <> 0 OR sum(sold) <> 0
), contained AS (
    SELECT sku, sum(stored) AS stored, sum(found) AS found
    FROM (
        SELECT sku, bundle_count AS stored, 0 AS found FROM stanchion_stock_stock WHERE bundle_count > 0
        UNION ALL
        SELECT component.value ->> '$.sku', 0, 1 FROM stanchion_stock_stock, json_each(components) AS component WHERE components IS NOT NULL
    )
    GROUP BY sku
), unbalanced AS (
    SELECT 'reservation' AS breach, id,
        format('the movement %s of %s%s is %s', kind, sku, ' at ' || nullif(location, 'default'), iif(units > 0, 'missing', 'unexpected')) AS detail
    FROM off
    WHERE NOT EXISTS (SELECT 1 FROM stanchion_stock_reservations AS r WHERE r.id = off.id AND r.created_at_us <= (SELECT at_us FROM horizon))
    UNION ALL
    SELECT 'blocked_reservation', l.id, format('%d units of %s%s cannot be released, because fewer are reserved', l.quantity, l.sku, b.place)
    FROM counted AS l
    JOIN balance AS b ON b.sku = l.sku AND b.location = l.location
    WHERE l.state = 'held' AND b.reserved < b.held AND b.reserved < l.quantity
    UNION ALL
    SELECT 'overdue_reservation', id, format('still held %d s after its expiry', (?2 - expires_at_us) / 1000000)
    FROM stanchion_stock_reservations WHERE state = 'held' AND expires_at_us < ?2 - 600000000
    UNION ALL
    SELECT 'late_commit', id, format('committed %d s after its expiry', (settled_at_us - expires_at_us) / 1000000)
    FROM stanchion_stock_reservations WHERE state = 'committed' AND settled_at_us >= expires_at_us
)
SELECT 'on_hand', sku, format('%d on hand%s, the movements add up to %d', on_hand, place, moved_on_hand)
FROM balance WHERE on_hand <> moved_on_hand
UNION ALL
SELECT 'reserved', sku, format('%d reserved%s, the movements add up to %d', reserved, place, moved_reserved)
FROM balance WHERE reserved <> moved_reserved
UNION ALL
SELECT 'versions', sku, format('at version %d with %d movements, %d to %d', version, movements, first, last)
FROM versions WHERE folded + movements <> version OR first <> folded + 1 OR last <> version
UNION ALL
SELECT 'bounds', sku, format('%d on hand%s, %d reserved', on_hand, place, reserved)
FROM balance WHERE reserved < 0 OR reserved - on_hand > allowed
UNION ALL
SELECT 'held', sku, format('%d reserved%s, the held lines add up to %d', reserved, place, held)
FROM balance WHERE reserved <> held
UNION ALL
SELECT 'location', sku, format('%d on hand%s, which does not exist', on_hand, place)
FROM balance WHERE on_hand <> 0 AND location <> 'default' AND location NOT IN (SELECT code FROM stanchion_stock_locations)
UNION ALL
SELECT 'bundle', sku, format('a component of %d bundles, but its row counts %d', found, stored) FROM contained WHERE stored <> found
UNION ALL
SELECT breach,
    lower(format('%s-%s-%s-%s-%s', substr(hex(id), 1, 8), substr(hex(id), 9, 4), substr(hex(id), 13, 4),
        substr(hex(id), 17, 4), substr(hex(id), 21))),
    detail
FROM unbalanced
LIMIT ?1
