SELECT
    {product}
FROM stanchion_catalog_products AS p
WHERE deleted_at_us IS NULL AND terms_version BETWEEN ?1 AND ?2
LIMIT ?3
