-- The bound of the depth also ends a cycle that someone has written to the database.
WITH RECURSIVE path (name, label, slug, parent, depth) AS (
    SELECT name, label, slug, parent, 1 FROM stanchion_catalog.categories
    WHERE name = coalesce(
        (SELECT name FROM stanchion_catalog.categories WHERE name = $1),
        (SELECT name FROM stanchion_catalog.categories WHERE slug = $1 LIMIT 1))
    UNION ALL
    SELECT c.name, c.label, c.slug, c.parent, path.depth + 1
    FROM path JOIN stanchion_catalog.categories AS c ON c.name = path.parent WHERE path.depth < 8
)
SELECT name, label, slug FROM path ORDER BY depth DESC
