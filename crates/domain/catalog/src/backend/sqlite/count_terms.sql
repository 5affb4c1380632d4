SELECT count(*) FROM stanchion_catalog_products
WHERE deleted_at_us IS NULL AND terms_version BETWEEN ?1 AND ?2
