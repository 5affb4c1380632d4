DELETE FROM stanchion_catalog.images WHERE id = $1
