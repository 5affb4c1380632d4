DELETE FROM stanchion_catalog_categories WHERE name = ?1
