SELECT
    {product}
FROM stanchion_catalog.products AS p
WHERE p.deleted_at IS NULL AND p.id > $1
ORDER BY p.id LIMIT 500
