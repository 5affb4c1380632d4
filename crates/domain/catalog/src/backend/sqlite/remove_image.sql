DELETE FROM stanchion_catalog_images WHERE id = ?1
