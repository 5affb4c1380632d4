SELECT 1 FROM stanchion_catalog_categories WHERE name = ?1
