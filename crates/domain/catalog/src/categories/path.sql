-- The bound of the depth also ends a cycle that someone has written to the database.
WITH RECURSIVE path (key, name, slug, parent, depth) AS (
    SELECT key, name, slug, parent, 1 FROM stanchion_catalog.categories
    WHERE key = coalesce(
        (SELECT key FROM stanchion_catalog.categories WHERE key = $1),
        (SELECT key FROM stanchion_catalog.categories WHERE slug = $1 LIMIT 1),
        (SELECT c.key FROM stanchion_catalog.categories AS c,
         json_array_elements_text(c.old_slugs::json) AS earlier (value) --? postgres
         json_each(c.old_slugs) AS earlier --? !postgres
         WHERE c.old_slugs IS NOT NULL AND earlier.value = $1 LIMIT 1))
    UNION ALL
    SELECT c.key, c.name, c.slug, c.parent, path.depth + 1
    FROM path JOIN stanchion_catalog.categories AS c ON c.key = path.parent WHERE path.depth < 8
)
SELECT key, name, slug FROM path ORDER BY depth DESC
