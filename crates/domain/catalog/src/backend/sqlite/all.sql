SELECT
    {product}
FROM stanchion_catalog_products AS p NOT INDEXED
WHERE p.deleted_at_us IS NULL
