SELECT clock_timestamp(), id, state, lines::text, created_at, expires_at, settled_at, version, reference, locations
FROM stanchion_stock.reservations
WHERE state = 'held' AND (expires_at, id) < ($3, $1)
ORDER BY expires_at DESC, id DESC LIMIT $2
