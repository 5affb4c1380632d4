-- Like `update_totals.sql`, with the columns for locations, backorders and bundles.
UPDATE stanchion_stock.stock AS s
SET on_hand = c.on_hand, reserved = c.reserved, confirmed = c.confirmed, version = c.version, low_stock = c.low_stock,
    has_own_low_stock = c.has_own_low_stock, backorder_limit = c.backorder_limit, has_backorder_limit = c.has_backorder_limit,
    shortage_version = c.shortage_version, default_stocked = c.default_stocked, bundle_count = c.bundle_count,
    elsewhere = c.elsewhere, unsellable = c.unsellable, components = c.components, epoch = c.epoch,
    imported_reservation = c.imported_reservation, safety_stock = c.safety_stock, has_own_safety_stock = c.has_own_safety_stock,
    preorder = c.preorder, restock_expected_at = c.restock_expected_at, counted_arrivals = c.counted_arrivals,
    counted_departures = c.counted_departures, max_per_bundle = c.max_per_bundle, updated_at = $1
FROM unnest(
    (SELECT $2::text[]), $3::bigint[], $4::bigint[], $5::bigint[], $6::bigint[], $7::bigint[],
    $8::boolean[], $9::bigint[], $10::boolean[], $11::bigint[], $12::boolean[], $13::bigint[],
    $14::jsonb[], $15::jsonb[], $16::jsonb[], $17::bigint[], $18::uuid[],
    $19::bigint[], $20::boolean[], $21::boolean[], $22::timestamptz[], $23::bigint[], $24::bigint[], $25::bigint[], $26::bigint[]
) AS c (
    sku, on_hand, reserved, confirmed, version, low_stock,
    has_own_low_stock, backorder_limit, has_backorder_limit, shortage_version, default_stocked, bundle_count,
    elsewhere, unsellable, components, epoch, imported_reservation,
    safety_stock, has_own_safety_stock, preorder, restock_expected_at, counted_arrivals, counted_departures, max_per_bundle,
    expected_version
)
WHERE s.sku = ANY (ARRAY[c.sku]) AND s.version = c.expected_version
