SELECT
    {product}
FROM stanchion_catalog_products AS p
WHERE p.slug = ?1 AND p.deleted_at_us IS NULL
