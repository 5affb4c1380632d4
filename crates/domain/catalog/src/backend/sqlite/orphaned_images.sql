SELECT id FROM stanchion_catalog_images WHERE state = 'orphaned' AND id > ?1 ORDER BY id LIMIT ?2
