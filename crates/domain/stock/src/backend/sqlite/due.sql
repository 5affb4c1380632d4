SELECT id, state, lines, created_at_us, expires_at_us, settled_at_us, version, reference, locations, confirmed_at_us,
    held_version, imported, confirmed_lines, ordered_lines
FROM stanchion_stock_reservations
WHERE state = 'held' AND expires_at_us <= ?1 AND (expires_at_us, id) > (?3, ?4)
ORDER BY expires_at_us, id
LIMIT ?2
