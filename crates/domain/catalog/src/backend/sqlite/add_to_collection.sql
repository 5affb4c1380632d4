INSERT INTO stanchion_catalog_collections (category, status, product_id) VALUES (?1, ?2, ?3)
