-- Reads products by their SKUs, without their images. The ids of missing products are NULL.
-- LIMIT forces a lookup for each SKU. During an import the statistics are old, and a hash join would read the whole table for each batch.
-- The order selects the index, as in `statuses.sql`.
SELECT p.id, {selected}, p.price_amount, p.currency, p.popularity, p.version, p.created_at, p.updated_at, NULL::text AS images
FROM unnest((SELECT :skus::text[])) WITH ORDINALITY AS wanted (sku, place)
LEFT JOIN LATERAL (
    SELECT * FROM stanchion_catalog.products WHERE sku = ANY (ARRAY[wanted.sku]) AND deleted_at IS NULL ORDER BY sku LIMIT 1
) AS p ON true
ORDER BY wanted.place
