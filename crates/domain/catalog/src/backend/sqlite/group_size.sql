SELECT count(*) FROM stanchion_catalog_products WHERE slug = ?1 AND deleted_at_us IS NULL
