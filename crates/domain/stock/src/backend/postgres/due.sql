-- `clock_timestamp()` in the condition would prevent the use of the index, because it is volatile.
SELECT clock_timestamp(), id, state, lines::text, created_at, expires_at, settled_at, version, reference, locations,
    confirmed_at, held_version, imported, confirmed_lines::text, ordered_lines::text
FROM stanchion_stock.reservations
WHERE state = 'held' AND expires_at <= statement_timestamp() AND (expires_at, id) > ($3, $4)
    AND NOT jsonb_path_query_array(lines, 'strict $.**.sku', silent => true) ?| $2::text[]
ORDER BY expires_at, id
LIMIT $1
FOR UPDATE SKIP LOCKED
