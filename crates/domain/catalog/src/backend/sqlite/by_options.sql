SELECT sku FROM stanchion_catalog_products WHERE slug = ?1 AND options_key = ?2 AND deleted_at_us IS NULL
