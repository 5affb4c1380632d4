UPDATE stanchion_catalog_image_lists SET downloaded = ?2 WHERE product_id = ?1
