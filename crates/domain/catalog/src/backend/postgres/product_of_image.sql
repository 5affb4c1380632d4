SELECT product_id FROM stanchion_catalog.images WHERE id = $1
