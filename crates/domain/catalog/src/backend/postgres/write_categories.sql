INSERT INTO stanchion_catalog.categories
SELECT * FROM jsonb_populate_recordset(NULL::stanchion_catalog.categories, $1::jsonb)
ON CONFLICT (name) DO UPDATE
SET (label, slug, parent, position, description, featured)
    = (excluded.label, excluded.slug, excluded.parent, excluded.position, excluded.description, excluded.featured)
