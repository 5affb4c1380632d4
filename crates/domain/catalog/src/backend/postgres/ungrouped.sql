SELECT
    {product}
FROM stanchion_catalog.products AS p
WHERE p.slug IS NULL AND p.deleted_at IS NULL AND p.id > $1
ORDER BY p.id LIMIT $2
