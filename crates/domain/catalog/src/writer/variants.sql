-- Creates or replaces variants of locked products, in the order of the arrays.
INSERT INTO stanchion_catalog.variants (id, product_id, version, created_at, updated_at, currency, {variant.columns})
SELECT id, product_id, version, updated_at, updated_at, currency, {variant.new}
FROM unnest($1::uuid[], $2::uuid[], $3::bigint[], $4::timestamptz[], $5::text[], {variant.parameters})
    WITH ORDINALITY AS new (id, product_id, version, updated_at, currency, {variant.columns}, place)
ORDER BY place
ON CONFLICT (id) DO UPDATE SET (version, updated_at, {variant.columns}) = (excluded.version, excluded.updated_at, {variant.excluded})
