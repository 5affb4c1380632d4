-- Reads a product by its SKU, without its images.
SELECT p.id, {selected}, p.price_amount, p.currency, p.popularity, p.version, p.created_at_us AS created_at, p.updated_at_us AS updated_at, NULL AS images
FROM stanchion_catalog_products AS p
WHERE p.sku = ?1 AND p.deleted_at_us IS NULL
