SELECT
    {product}
FROM stanchion_catalog.products AS p
WHERE p.slug = ANY ($1::text[]) AND p.deleted_at IS NULL AND p.slug IS NOT NULL
ORDER BY p.slug, p.position, p.id
