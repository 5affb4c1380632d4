-- Writes the categories in the JSON array $1. New ones are created at $2, in microseconds.
INSERT INTO stanchion_catalog.categories (
    key, name, slug, parent, position, description, seo_title, seo_description, in_menu, featured, rule, old_slugs, translations, created_at)
SELECT value ->> 'key', value ->> 'name', value ->> 'slug', value ->> 'parent', CAST(value ->> 'position' AS bigint),
    value ->> 'description', value ->> 'seo_title', value ->> 'seo_description', CAST(value ->> 'in_menu' AS boolean),
    value ->> 'featured', value ->> 'rule', value ->> 'old_slugs', value -> 'translations',
    timestamptz 'epoch' + $2 * interval '1 microsecond'
FROM json_array_elements($1::text::json)
-- Without a WHERE clause, SQLite would read ON as part of a join.
WHERE true
ON CONFLICT (key) DO UPDATE
SET (name, slug, parent, position, description, seo_title, seo_description, in_menu, featured, rule, old_slugs, translations)
    = (excluded.name, excluded.slug, excluded.parent, excluded.position, excluded.description, excluded.seo_title,
       excluded.seo_description, excluded.in_menu, excluded.featured, excluded.rule, excluded.old_slugs, excluded.translations)
