SELECT
    {product}
FROM stanchion_catalog_products AS p INDEXED BY stanchion_catalog_products_ungrouped
WHERE p.slug IS NULL AND p.deleted_at_us IS NULL AND p.id > ?1
ORDER BY p.id LIMIT ?2
