-- The outer query reads the clock after the reservations are locked.
WITH found AS (
    SELECT id, state, lines::text, created_at, expires_at, settled_at, version, reference, locations,
        confirmed_at, held_version, imported, confirmed_lines::text
    FROM stanchion_stock.reservations
    WHERE id = ANY ((SELECT :ids::uuid[])::uuid[])
    ORDER BY id FOR NO KEY UPDATE --? locked
)
SELECT clock_timestamp(), found.* FROM found
