UPDATE stanchion_catalog.images SET state = 'orphaned' WHERE product_id = $1
