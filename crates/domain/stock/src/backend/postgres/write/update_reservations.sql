-- `ANY` allows only a lookup for each row. With `=`, a plan from the time when the table was small
-- could read all of it.
UPDATE stanchion_stock.reservations AS r
SET state = c.state, lines = c.lines, locations = c.locations, version = c.version, held_version = c.held_version,
    expires_at = c.expires_at, confirmed_at = c.confirmed_at, settled_at = c.settled_at, confirmed_lines = c.confirmed_lines,
    ordered_lines = c.ordered_lines
FROM unnest(
    (SELECT $1::uuid[]), $2::text[], $3::jsonb[], $4::text[], $5::bigint[], $6::bigint[],
    $7::timestamptz[], $8::timestamptz[], $9::timestamptz[], $10::jsonb[], $11::jsonb[], $12::bigint[]
) AS c (
    id, state, lines, locations, version, held_version,
    expires_at, confirmed_at, settled_at, confirmed_lines, ordered_lines, expected_version
)
WHERE r.id = ANY (ARRAY[c.id]) AND r.version = c.expected_version
