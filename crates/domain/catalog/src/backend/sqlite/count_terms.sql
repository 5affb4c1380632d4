SELECT count(*) FROM stanchion_catalog_products
WHERE deleted_at_us IS NULL AND CASE WHEN indexed_version = version THEN terms_version ELSE 0 END BETWEEN ?1 AND ?2
