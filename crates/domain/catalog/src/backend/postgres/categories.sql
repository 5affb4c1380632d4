SELECT name, label, slug, parent, position, description, created_at FROM stanchion_catalog.categories ORDER BY name COLLATE "C"
