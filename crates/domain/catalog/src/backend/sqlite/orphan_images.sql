UPDATE stanchion_catalog_images SET state = 'orphaned' WHERE product = ?1
