SELECT id FROM stanchion_catalog_pictures WHERE state = 'orphaned' AND id > ?1 ORDER BY id LIMIT ?2
