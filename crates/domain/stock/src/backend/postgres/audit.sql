-- Returns the broken invariants of the ledger as (breach, subject, detail), from one snapshot. The
-- location '' stands for backorders.
WITH part AS NOT MATERIALIZED (
    -- A line stands for itself if it has no components. An order has the current SKU of its
    -- product.
    SELECT r.id, r.state, r.created_at, part, coalesce(f.present_sku, part ->> 'sku') AS sku
    FROM stanchion_stock.reservations AS r
    CROSS JOIN jsonb_array_elements(r.lines) AS line
    CROSS JOIN jsonb_array_elements(coalesce(line -> 'components', jsonb_build_array(line))) AS part
    LEFT JOIN stanchion_stock.former_skus AS f ON f.sku = part ->> 'sku' AND f.epoch = coalesce((part ->> 'epoch')::bigint, 0)
    WHERE part -> 'counted' IS DISTINCT FROM 'false'
), counted AS MATERIALIZED (
    -- Without a copy, the planner repeats the join with the balances for each open reservation.
    -- A part stands for its allocation at the default location if it has no others.
    SELECT id, created_at, sku, location, fulfilled,
        CASE WHEN state IN ('held', 'confirmed') THEN quantity - fulfilled ELSE 0 END AS reserved,
        CASE WHEN state = 'confirmed' THEN quantity - fulfilled ELSE 0 END AS confirmed
    FROM part,
        jsonb_array_elements(coalesce(part -> 'allocations', jsonb_build_array(part))
            || CASE WHEN part ? 'backordered' THEN jsonb_build_array(jsonb_build_object('location', '', 'quantity', part -> 'backordered')) ELSE '[]' END
        ) AS allocation,
        LATERAL (
            SELECT coalesce(allocation ->> 'location', 'default') AS location, (allocation ->> 'quantity')::bigint AS quantity,
                coalesce((allocation ->> 'fulfilled')::bigint, 0) AS fulfilled
        ) AS units
), elsewhere AS NOT MATERIALIZED (
    SELECT s.sku, e.key AS location, (e.value ->> 'on_hand')::bigint AS on_hand, (e.value ->> 'reserved')::bigint AS reserved,
        (e.value ->> 'confirmed')::bigint AS confirmed
    FROM stanchion_stock.stock AS s, jsonb_each(s.elsewhere) AS e
), ledger AS NOT MATERIALIZED (
    SELECT sku::text, coalesce(location, 'default') AS location, version::bigint, kind::text, on_hand_delta AS on_hand, reserved_delta AS reserved,
        confirmed_delta AS confirmed, coalesce(limit_delta, 0) AS backorder_limit
    FROM stanchion_stock.stock_movements
    UNION ALL
    SELECT sku, location, version, NULL, on_hand, reserved, confirmed, backorder_limit FROM stanchion_stock.opening_balances
), balance AS MATERIALIZED (
    SELECT sku, location, CASE location WHEN 'default' THEN '' WHEN '' THEN ' on backorder' ELSE ' at ' || location END AS place,
        sum(on_hand) AS on_hand, sum(reserved) AS reserved, sum(confirmed) AS confirmed,
        sum(moved_on_hand) AS moved_on_hand, sum(moved_reserved) AS moved_reserved, sum(moved_confirmed) AS moved_confirmed,
        sum(held) AS held, sum(ordered) AS ordered, sum(unsellable) AS unsellable
    FROM (
        SELECT sku::text, 'default'::text COLLATE "C" AS location, on_hand::numeric, reserved::numeric, confirmed::numeric,
            0::numeric AS moved_on_hand, 0::numeric AS moved_reserved, 0::numeric AS moved_confirmed, 0::numeric AS held, 0::numeric AS ordered,
            0 AS unsellable
        FROM stanchion_stock.stock
        UNION ALL
        SELECT sku, location, on_hand, reserved, confirmed, 0, 0, 0, 0, 0, 0 FROM elsewhere
        UNION ALL
        SELECT sku, 'default', -on_hand, -reserved, -confirmed, 0, 0, 0, 0, 0, 0 FROM elsewhere
        UNION ALL
        SELECT sku, key, value::bigint, 0, 0, 0, 0, 0, 0, 0, 1 FROM stanchion_stock.stock, jsonb_each_text(unsellable)
        UNION ALL
        SELECT sku, location, 0, 0, 0, sum(on_hand), sum(reserved), sum(confirmed), 0, 0, 0 FROM ledger GROUP BY sku, location
        UNION ALL
        SELECT sku, location, 0, 0, 0, 0, 0, 0, reserved, confirmed, 0 FROM counted WHERE reserved <> 0
    ) AS combined
    GROUP BY sku, location
), versions AS (
    SELECT sku, coalesce(max(version), 0) AS version, max(folded) AS folded, sum(movements) AS movements, min(first) AS first, max(last) AS last
    FROM (
        SELECT sku::text, version::bigint, 0::bigint AS folded, 0::bigint AS movements, NULL::bigint AS first, NULL::bigint AS last
        FROM stanchion_stock.stock
        UNION ALL
        SELECT sku, NULL, version, 0, NULL, NULL FROM stanchion_stock.opening_balances
        UNION ALL
        SELECT sku, NULL, 0, movements, NULL, NULL FROM stanchion_stock.removed_carts
        UNION ALL
        SELECT sku, NULL, 0, count(*), min(version), max(version) FROM stanchion_stock.stock_movements GROUP BY sku
    ) AS combined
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
), horizon AS (
    -- Some movements of a reservation from before this time may be part of opening balances, so it
    -- cannot be compared with them.
    SELECT coalesce(max(moved_at), '-infinity') AS at FROM stanchion_stock.opening_balances
), due AS (
    -- What a reservation should have moved, and the negative of what it has moved.
    SELECT id, sku, location, reserved, confirmed, fulfilled FROM counted WHERE created_at > (SELECT at FROM horizon)
    UNION ALL
    SELECT reservation_id, coalesce(f.present_sku, m.sku), coalesce(location, 'default'), -reserved_delta, -confirmed_delta,
        CASE WHEN kind = 'fulfilled' THEN confirmed_delta ELSE 0 END
    FROM stanchion_stock.stock_movements AS m
    LEFT JOIN stanchion_stock.former_skus AS f ON f.sku = m.sku AND m.version > f.epoch AND m.version <= f.last_version
    WHERE reservation_id IS NOT NULL AND at > (SELECT at FROM horizon)
), off AS (
    SELECT id, sku, location, sum(reserved) AS reserved, sum(confirmed) AS confirmed, sum(fulfilled) AS fulfilled
    FROM due GROUP BY id, sku, location HAVING sum(reserved) <> 0 OR sum(confirmed) <> 0 OR sum(fulfilled) <> 0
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
SELECT 'confirmed', sku, format('%s confirmed%s, the movements add up to %s', confirmed, place, moved_confirmed)
FROM balance WHERE confirmed <> moved_confirmed
UNION ALL
SELECT 'backorder_limit', sku, format('a backorder limit of %s, the movements add up to %s', sum(stored), sum(moved))
FROM (
    SELECT sku, backorder_limit AS stored, 0 AS moved FROM stanchion_stock.stock WHERE backorder_limit <> 0
    UNION ALL
    SELECT sku, 0, backorder_limit FROM ledger WHERE backorder_limit <> 0
) AS limits
GROUP BY sku HAVING sum(stored) <> sum(moved)
UNION ALL
SELECT 'safety_stock', s.sku, format('a safety stock of %s instead of %s: save the stock settings again', s.safety_stock, shop.safety_stock)
FROM stanchion_stock.settings AS shop, stanchion_stock.stock AS s
WHERE shop.id = 1 AND shop.recheck_at IS NULL
    AND NOT s.has_own_safety_stock AND s.components IS NULL AND s.safety_stock <> shop.safety_stock
UNION ALL
SELECT 'versions', sku, format('at version %s with %s movements, %s to %s', version, movements, coalesce(first, 0), coalesce(last, 0))
FROM versions WHERE folded + movements <> version OR first <= folded OR last > version
UNION ALL
SELECT 'bounds', sku, format('%s on hand%s, %s reserved', on_hand, place, reserved)
FROM balance AS b
WHERE on_hand < 0 OR confirmed NOT BETWEEN 0 AND reserved OR (reserved > on_hand AND (
    SELECT s.shortage_version = 0 AND (b.location <> '' OR s.reserved > s.on_hand + s.backorder_limit) FROM stanchion_stock.stock AS s WHERE s.sku = b.sku))
UNION ALL
SELECT 'oversold', sku, format('the movement %s, %s, has promised units that were not there', version, kind)
FROM running
WHERE kind NOT IN ('renamed', 'imported', 'fulfilled') AND (
    (location <> '' AND ((reserved > 0 AND unreserved < 0) OR (confirmed > 0 AND unconfirmed < 0)))
    OR (kind <> 'reallocated' AND ((reserved > 0 AND total_unreserved < 0) OR (confirmed > 0 AND total_unconfirmed < 0))))
UNION ALL
SELECT 'held', sku, format('%s reserved%s and %s of them confirmed, the lines add up to %s and %s', reserved, place, confirmed, held, ordered)
FROM balance WHERE reserved <> held OR confirmed <> ordered
UNION ALL
SELECT 'location', sku, format('%s on hand%s, which does not exist or has changed whether it is sellable', on_hand, place)
FROM balance
WHERE (on_hand <> 0 OR reserved <> 0) AND location NOT IN ('default', '')
    AND (location, unsellable = 0) NOT IN (SELECT code, sellable FROM stanchion_stock.locations)
UNION ALL
SELECT 'bundle', sku, format('a component of %s bundles, but its row counts %s', found, stored) FROM contained WHERE stored <> found
UNION ALL
SELECT 'reservation', id::text,
    format('its line %s%s differs from its movements by %s reserved, %s confirmed and %s shipped units',
        sku, ' at ' || nullif(nullif(location, 'default'), ''), reserved, confirmed, fulfilled)
FROM off
WHERE NOT EXISTS (SELECT FROM stanchion_stock.reservations AS r WHERE r.id = off.id AND r.created_at <= (SELECT at FROM horizon))
UNION ALL
SELECT 'blocked_reservation', l.id::text, format('%s units of %s%s cannot be released, because fewer are reserved', l.reserved, l.sku, b.place)
FROM counted AS l
JOIN balance AS b ON b.sku = l.sku AND b.location = l.location
WHERE l.reserved > 0 AND b.reserved < b.held AND b.reserved < l.reserved
UNION ALL
SELECT 'overdue_reservation', id::text, format('still held %s s after its expiry', floor(extract(epoch FROM now() - expires_at)))
FROM stanchion_stock.reservations WHERE state = 'held' AND expires_at < now() - interval '10 minutes'
LIMIT $1
