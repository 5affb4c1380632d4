-- The $3 movements of the SKU $1 after the version $2. One of a cart that was never confirmed has
-- the time at which that ended, or the current time while it is held.
SELECT m.version, m.reservation_id, coalesce(m.location, 'default') AS location, m.reserved_delta, m.at AS moved_at, (
    SELECT coalesce(r.settled_at, now()) FROM stanchion_stock.reservations AS r
    WHERE r.id = m.reservation_id AND r.confirmed_at IS NULL AND r.state IN ('held', 'released', 'expired')
        AND m.on_hand_delta = 0 AND m.confirmed_delta = 0 AND m.limit_delta IS NULL
) AS abandoned_at
FROM stanchion_stock.stock_movements AS m WHERE m.sku = $1 AND m.version > $2 ORDER BY m.version LIMIT $3
