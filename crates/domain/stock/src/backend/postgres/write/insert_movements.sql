INSERT INTO stanchion_stock.stock_movements (
    at,
    sku, version, kind, location,
    on_hand_delta, reserved_delta, confirmed_delta, limit_delta,
    reservation_id, reason, author_id, author_name,
    occurred_at, unapplied_delta
)
SELECT $1, * FROM unnest(
    $2::text[], $3::bigint[], $4::text[], $5::text[],
    $6::bigint[], $7::bigint[], $8::bigint[], $9::bigint[],
    $10::uuid[], $11::text[], $12::text[], $13::text[],
    $14::timestamptz[], $15::bigint[]
)
