SELECT id FROM stanchion_catalog.images WHERE product_id = $1 AND content_hash = $2
