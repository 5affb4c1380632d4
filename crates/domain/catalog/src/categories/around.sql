-- The categories that a change of the category $1 depends on, with the number of all categories:
-- the ancestors of the keys $2, its descendants, and the possible owners of a slug that starts with
-- $3. With $4, also those that count toward the bounds on featured products and translations.
WITH RECURSIVE up (key, depth) AS (
    SELECT wanted.value, 0 FROM json_array_elements_text($2::text::json) AS wanted
    UNION ALL
    SELECT (SELECT parent FROM stanchion_catalog.categories WHERE key = up.key), depth + 1
    FROM up WHERE key IS NOT NULL AND depth < 8
), down (key, depth) AS (
    SELECT CAST($1 AS text), 0
    UNION ALL
    SELECT c.key, depth + 1 FROM down JOIN stanchion_catalog.categories AS c ON c.parent = down.key WHERE depth < 8
)
SELECT key, name, slug, parent, position, description, seo_title, seo_description, in_menu, featured, rule, old_slugs, created_at,
    CAST(translations AS text) AS translations, (SELECT count(*) FROM stanchion_catalog.categories) AS total
FROM stanchion_catalog.categories
-- The first category carries the number if there is no other.
WHERE key IN (SELECT key FROM up UNION ALL SELECT key FROM down UNION ALL SELECT min(key) FROM stanchion_catalog.categories)
    OR old_slugs IS NOT NULL OR slug LIKE $3 || '%'
    OR ($4 AND (featured IS NOT NULL OR translations IS NOT NULL))
