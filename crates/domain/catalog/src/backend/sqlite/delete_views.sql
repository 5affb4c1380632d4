DELETE FROM stanchion_catalog_views WHERE product_id = ?1 AND day < ?2
