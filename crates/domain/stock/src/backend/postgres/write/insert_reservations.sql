INSERT INTO stanchion_stock.reservations (
    id, state, lines, locations, version, held_version,
    expires_at, confirmed_at, settled_at, created_at, reference, imported
)
SELECT * FROM unnest(
    $1::uuid[], $2::text[], $3::jsonb[], $4::text[], $5::bigint[], $6::bigint[],
    $7::timestamptz[], $8::timestamptz[], $9::timestamptz[], $10::timestamptz[], $11::text[], $12::boolean[]
)
