DELETE FROM stanchion_catalog.categories WHERE name = $1
