INSERT INTO stanchion_catalog_categories (name, label, slug, parent, position, description, created_at_us)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)
ON CONFLICT (name) DO UPDATE SET (label, slug, parent, position, description) = (?2, ?3, ?4, ?5, ?6)
