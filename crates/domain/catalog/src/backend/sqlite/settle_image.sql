UPDATE stanchion_catalog_images SET state = ?2, renditions = ?3 WHERE id = ?1
