-- Creates or replaces variants of locked products, in the order of the arrays.
WITH revised AS (
    -- Nothing else changes in these products, so they need only their next revision. Its time is
    -- the one that `accept` computes.
    UPDATE stanchion_catalog.products SET version = version + 1, updated_at = greatest($8, updated_at + interval '1 microsecond')
    WHERE id = ANY ((SELECT $7::uuid[])::uuid[])
)
INSERT INTO stanchion_catalog.variants (id, product_id, version, created_at, updated_at, currency, markets_change_at, {variant.columns})
SELECT id, product_id, version, updated_at, updated_at, currency, markets_change_at, {variant.new}
FROM unnest($1::uuid[], $2::uuid[], $3::bigint[], $4::timestamptz[], $5::text[], $6::timestamptz[], {variant.parameters})
    WITH ORDINALITY AS new (id, product_id, version, updated_at, currency, markets_change_at, {variant.columns}, place)
ORDER BY place
ON CONFLICT (id) DO UPDATE SET (version, updated_at, markets_change_at, {variant.columns})
    = (excluded.version, excluded.updated_at, excluded.markets_change_at, {variant.excluded})
