SELECT EXISTS (SELECT 1 FROM stanchion_catalog_products WHERE category = ?1 AND deleted_at_us IS NULL)
    OR EXISTS (SELECT 1 FROM stanchion_catalog_collections WHERE category = ?1)
    OR EXISTS (SELECT 1 FROM stanchion_catalog_categories WHERE parent = ?1)
