-- Returns the broken invariants of the ledger as (breach, subject, detail), from one snapshot. The
-- location '' stands for backorders. The tables are combined by sorting, because SQLite would
-- compare each pair of rows in a FULL JOIN.
WITH part AS NOT MATERIALIZED (
    -- A line stands for itself if it has no components. An order has the current SKU of its
    -- product.
    SELECT r.id, r.state, r.created_at_us, part.value, coalesce((
        SELECT present_sku FROM stanchion_stock_former_skus WHERE sku = part.value ->> '$.sku' AND epoch = coalesce(part.value ->> '$.epoch', 0)
    ), part.value ->> '$.sku') AS sku
    FROM stanchion_stock_reservations AS r, json_each(r.lines) AS line,
        json_each(coalesce(line.value -> '$.components', json_array(line.value))) AS part
    WHERE part.value ->> '$.counted' IS NOT 0
), counted AS NOT MATERIALIZED (
    SELECT id, created_at_us, sku, location, fulfilled, iif(state IN ('held', 'confirmed'), quantity - fulfilled, 0) AS reserved,
        iif(state = 'confirmed', quantity - fulfilled, 0) AS confirmed
    FROM (
        -- A part stands for its allocation at the default location if it has no others.
        SELECT part.id, state, created_at_us, sku, coalesce(allocation.value ->> '$.location', 'default') AS location,
            allocation.value ->> '$.quantity' AS quantity, coalesce(allocation.value ->> '$.fulfilled', 0) AS fulfilled
        FROM part, json_each(iif(part.value ->> '$.backordered' > 0,
            json_insert(part.value -> '$.allocations', '$[#]', json_object('location', '', 'quantity', part.value ->> '$.backordered')),
            coalesce(part.value -> '$.allocations', json_array(part.value)))) AS allocation
    )
), elsewhere AS NOT MATERIALIZED (
    SELECT s.sku, e.key AS location, e.value ->> '$.on_hand' AS on_hand, e.value ->> '$.reserved' AS reserved, e.value ->> '$.confirmed' AS confirmed
    FROM stanchion_stock_stock AS s, json_each(s.elsewhere) AS e
), ledger AS NOT MATERIALIZED (
    SELECT sku, coalesce(location, 'default') AS location, version, kind, on_hand_delta AS on_hand, reserved_delta AS reserved,
        confirmed_delta AS confirmed, coalesce(limit_delta, 0) AS backorder_limit
    FROM stanchion_stock_stock_movements
    UNION ALL
    SELECT sku, location, version, NULL, on_hand, reserved, confirmed, backorder_limit FROM stanchion_stock_opening_balances
), balance AS MATERIALIZED (
    SELECT sku, location, CASE location WHEN 'default' THEN '' WHEN '' THEN ' on backorder' ELSE ' at ' || location END AS place,
        sum(on_hand) AS on_hand, sum(reserved) AS reserved, sum(confirmed) AS confirmed,
        sum(moved_on_hand) AS moved_on_hand, sum(moved_reserved) AS moved_reserved, sum(moved_confirmed) AS moved_confirmed,
        sum(held) AS held, sum(ordered) AS ordered, sum(unsellable) AS unsellable
    FROM (
        SELECT sku, 'default' AS location, on_hand, reserved, confirmed, 0 AS moved_on_hand, 0 AS moved_reserved, 0 AS moved_confirmed,
            0 AS held, 0 AS ordered, 0 AS unsellable
        FROM stanchion_stock_stock
        UNION ALL
        SELECT sku, location, on_hand, reserved, confirmed, 0, 0, 0, 0, 0, 0 FROM elsewhere
        UNION ALL
        SELECT sku, 'default', -on_hand, -reserved, -confirmed, 0, 0, 0, 0, 0, 0 FROM elsewhere
        UNION ALL
        SELECT sku, key, value, 0, 0, 0, 0, 0, 0, 0, 1 FROM stanchion_stock_stock, json_each(unsellable)
        UNION ALL
        SELECT sku, location, 0, 0, 0, sum(on_hand), sum(reserved), sum(confirmed), 0, 0, 0 FROM ledger GROUP BY sku, location
        UNION ALL
        SELECT sku, location, 0, 0, 0, 0, 0, 0, reserved, confirmed, 0 FROM counted WHERE reserved <> 0 AND sku IS NOT NULL
    )
    GROUP BY sku, location
), versions AS (
    SELECT sku, coalesce(max(version), 0) AS version, max(folded) AS folded, sum(movements) AS movements, min(first) AS first, max(last) AS last
    FROM (
        SELECT sku, version, 0 AS folded, 0 AS movements, NULL AS first, NULL AS last FROM stanchion_stock_stock
        UNION ALL
        SELECT sku, NULL, version, 0, NULL, NULL FROM stanchion_stock_opening_balances
        UNION ALL
        SELECT sku, NULL, 0, movements, NULL, NULL FROM stanchion_stock_removed_carts
        UNION ALL
        SELECT sku, NULL, 0, count(*), min(version), max(version) FROM stanchion_stock_stock_movements GROUP BY sku
    )
    GROUP BY sku
), running AS (
    -- The ledger does not say which locations were sellable at the time, so the totals have them
    -- all. The bound of a location is exact.
    SELECT sku, location, version, kind, reserved, confirmed,
        sum(on_hand - reserved) OVER at_location AS unreserved, sum(on_hand - confirmed) OVER at_location AS unconfirmed,
        sum(on_hand + backorder_limit - reserved) OVER in_total AS total_unreserved,
        sum(on_hand + backorder_limit - confirmed) OVER in_total AS total_unconfirmed
    FROM ledger
    WINDOW at_location AS (PARTITION BY sku, location ORDER BY version ROWS UNBOUNDED PRECEDING),
        in_total AS (PARTITION BY sku ORDER BY version ROWS UNBOUNDED PRECEDING)
), horizon AS MATERIALIZED (
    -- Some movements of a reservation from before this time may be part of opening balances, so it
    -- cannot be compared with them.
    SELECT coalesce(max(moved_at_us), -1) AS at_us FROM stanchion_stock_opening_balances
), due AS (
    -- What a reservation should have moved, and the negative of what it has moved.
    SELECT id, sku, location, reserved, confirmed, fulfilled FROM counted WHERE created_at_us > (SELECT at_us FROM horizon)
    UNION ALL
    SELECT reservation_id, coalesce((
            SELECT present_sku FROM stanchion_stock_former_skus AS f WHERE f.sku = m.sku AND m.version > f.epoch AND m.version <= f.last_version
        ), sku),
        coalesce(location, 'default'), -reserved_delta, -confirmed_delta, iif(kind = 'fulfilled', confirmed_delta, 0)
    FROM stanchion_stock_stock_movements AS m
    WHERE reservation_id IS NOT NULL AND at_us > (SELECT at_us FROM horizon)
), off AS (
    SELECT id, sku, location, sum(reserved) AS reserved, sum(confirmed) AS confirmed, sum(fulfilled) AS fulfilled
    FROM due GROUP BY id, sku, location HAVING sum(reserved) <> 0 OR sum(confirmed) <> 0 OR sum(fulfilled) <> 0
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
        format('its line %s%s differs from its movements by %d reserved, %d confirmed and %d shipped units',
            sku, ' at ' || nullif(nullif(location, 'default'), ''), reserved, confirmed, fulfilled) AS detail
    FROM off
    WHERE NOT EXISTS (SELECT 1 FROM stanchion_stock_reservations AS r WHERE r.id = off.id AND r.created_at_us <= (SELECT at_us FROM horizon))
    UNION ALL
    SELECT 'blocked_reservation', l.id, format('%d units of %s%s cannot be released, because fewer are reserved', l.reserved, l.sku, b.place)
    FROM counted AS l
    JOIN balance AS b ON b.sku = l.sku AND b.location = l.location
    WHERE l.reserved > 0 AND b.reserved < b.held AND b.reserved < l.reserved
    UNION ALL
    SELECT 'overdue_reservation', id, format('still held %d s after its expiry', (?2 - expires_at_us) / 1000000)
    FROM stanchion_stock_reservations WHERE state = 'held' AND expires_at_us < ?2 - 600000000
)
SELECT 'on_hand', sku, format('%d on hand%s, the movements add up to %d', on_hand, place, moved_on_hand)
FROM balance WHERE on_hand <> moved_on_hand
UNION ALL
SELECT 'reserved', sku, format('%d reserved%s, the movements add up to %d', reserved, place, moved_reserved)
FROM balance WHERE reserved <> moved_reserved
UNION ALL
SELECT 'confirmed', sku, format('%d confirmed%s, the movements add up to %d', confirmed, place, moved_confirmed)
FROM balance WHERE confirmed <> moved_confirmed
UNION ALL
SELECT 'backorder_limit', sku, format('a backorder limit of %d, the movements add up to %d', sum(stored), sum(moved))
FROM (
    SELECT sku, backorder_limit AS stored, 0 AS moved FROM stanchion_stock_stock WHERE backorder_limit <> 0
    UNION ALL
    SELECT sku, 0, backorder_limit FROM ledger WHERE backorder_limit <> 0
) AS limits
GROUP BY sku HAVING sum(stored) <> sum(moved)
UNION ALL
SELECT 'safety_stock', s.sku, format('a safety stock of %d instead of %d: save the stock settings again', s.safety_stock, shop.safety_stock)
FROM stanchion_stock_settings AS shop, stanchion_stock_stock AS s
WHERE shop.id = 1 AND shop.recheck_at_us IS NULL
    AND NOT s.has_own_safety_stock AND s.components IS NULL AND s.safety_stock <> shop.safety_stock
UNION ALL
SELECT 'versions', sku, format('at version %d with %d movements, %d to %d', version, movements, first, last)
FROM versions WHERE folded + movements <> version OR first <= folded OR last > version
UNION ALL
SELECT 'bounds', sku, format('%d on hand%s, %d reserved', on_hand, place, reserved)
FROM balance AS b
WHERE on_hand < 0 OR confirmed NOT BETWEEN 0 AND reserved OR (reserved > on_hand AND (
    SELECT s.shortage_version = 0 AND (b.location <> '' OR s.reserved > s.on_hand + s.backorder_limit) FROM stanchion_stock_stock AS s WHERE s.sku = b.sku))
UNION ALL
SELECT 'oversold', sku, format('the movement %d, %s, has promised units that were not there', version, kind)
FROM running
WHERE kind NOT IN ('renamed', 'imported', 'fulfilled') AND (
    (location <> '' AND ((reserved > 0 AND unreserved < 0) OR (confirmed > 0 AND unconfirmed < 0)))
    OR (kind <> 'reallocated' AND ((reserved > 0 AND total_unreserved < 0) OR (confirmed > 0 AND total_unconfirmed < 0))))
UNION ALL
SELECT 'held', sku, format('%d reserved%s and %d of them confirmed, the lines add up to %d and %d', reserved, place, confirmed, held, ordered)
FROM balance WHERE reserved <> held OR confirmed <> ordered
UNION ALL
SELECT 'location', sku, format('%d on hand%s, which does not exist or has changed whether it is sellable', on_hand, place)
FROM balance
WHERE (on_hand <> 0 OR reserved <> 0) AND location NOT IN ('default', '')
    AND (location, unsellable = 0) NOT IN (SELECT code, sellable FROM stanchion_stock_locations)
UNION ALL
SELECT 'bundle', sku, format('a component of %d bundles, but its row counts %d', found, stored) FROM contained WHERE stored <> found
UNION ALL
SELECT breach,
    lower(format('%s-%s-%s-%s-%s', substr(hex(id), 1, 8), substr(hex(id), 9, 4), substr(hex(id), 13, 4),
        substr(hex(id), 17, 4), substr(hex(id), 21))),
    detail
FROM unbalanced
LIMIT ?1
