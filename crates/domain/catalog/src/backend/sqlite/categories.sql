SELECT name, label, slug, parent, position, description, created_at_us AS created_at FROM stanchion_catalog_categories ORDER BY name
