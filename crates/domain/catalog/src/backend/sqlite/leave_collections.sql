DELETE FROM stanchion_catalog_collections WHERE product_id = ?1
