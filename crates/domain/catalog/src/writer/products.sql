-- Creates products or replaces locked ones, and adds them to their categories. Each parameter is an
-- array with one column of all products. Unlike an `UPDATE` with a join, an upsert has no plan that
-- could suit only an empty table.
WITH new AS (
    SELECT * FROM unnest($1::uuid[], $2::bigint[], $3::timestamptz[], $4::text[], $5::text[], $6::text[], $7::boolean[], {product.parameters})
        AS new (id, version, updated_at, slug, name_key, listing, is_edited, {product.columns})
), joined AS (
    INSERT INTO stanchion_catalog.memberships (category, listing, product_id)
    SELECT json_array_elements_text(categories::json), listing, id FROM new
    ON CONFLICT DO NOTHING
)
INSERT INTO stanchion_catalog.products AS p (
    id, version, created_at, updated_at, edited_version, edited_at, slug, name_key, listing, {product.columns})
SELECT id, version, updated_at, updated_at, CASE WHEN is_edited THEN version ELSE 0 END, updated_at, slug, name_key, listing, {product.new}
-- The order prevents deadlocks between two batches with the same slugs.
FROM new ORDER BY slug COLLATE "C"
ON CONFLICT (id) DO UPDATE
SET (version, updated_at, slug, name_key, listing, {product.columns})
        = (excluded.version, excluded.updated_at, excluded.slug, excluded.name_key, excluded.listing, {product.excluded}),
    deleted_at = NULL,
    edited_version = CASE WHEN excluded.edited_version > 0 THEN excluded.version ELSE p.edited_version END,
    edited_at = CASE WHEN excluded.edited_version > 0 THEN excluded.updated_at ELSE p.edited_at END
