INSERT INTO stanchion_stock.stock (
    updated_at,
    sku, on_hand, reserved, confirmed, version, low_stock,
    has_own_low_stock, backorder_limit, has_backorder_limit, shortage_version, default_stocked, bundle_count,
    elsewhere, unsellable, components, epoch, imported_reservation,
    safety_stock, has_own_safety_stock, preorder, restock_expected_at, counted_arrivals, counted_departures, max_per_bundle
)
SELECT $1, * FROM unnest(
    $2::text[], $3::bigint[], $4::bigint[], $5::bigint[], $6::bigint[], $7::bigint[],
    $8::boolean[], $9::bigint[], $10::boolean[], $11::bigint[], $12::boolean[], $13::bigint[],
    $14::jsonb[], $15::jsonb[], $16::jsonb[], $17::bigint[], $18::uuid[],
    $19::bigint[], $20::boolean[], $21::boolean[], $22::timestamptz[], $23::bigint[], $24::bigint[], $25::bigint[]
)
ON CONFLICT (sku) DO NOTHING
