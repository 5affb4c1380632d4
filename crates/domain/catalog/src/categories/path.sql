-- Lists the ancestors of the categories with the keys or slugs $1. The bound of the depth also ends
-- a cycle that someone has written to the database. Each step is a subquery, because PostgreSQL
-- could read all categories for a join. With `products`, which only PostgreSQL uses, $1 has the ids
-- of the products whose main categories are wanted.
WITH RECURSIVE path (wanted, key, depth) AS (
    SELECT wanted.value, coalesce(
        (SELECT key FROM stanchion_catalog.categories WHERE key = wanted.value),
        (SELECT key FROM stanchion_catalog.categories WHERE slug = wanted.value LIMIT 1),
        (SELECT c.key FROM stanchion_catalog.categories AS c,
         json_array_elements_text(c.old_slugs::json) AS earlier
         WHERE c.old_slugs IS NOT NULL AND earlier.value = wanted.value LIMIT 1)), 1
    FROM json_array_elements_text($1::text::json) AS wanted --? !products
    FROM (SELECT DISTINCT categories ->> 0 FROM stanchion_catalog.products --? products
        WHERE id {in ids $1} AND categories IS NOT NULL) AS wanted (value) --? products
    UNION ALL
    SELECT wanted, (SELECT parent FROM stanchion_catalog.categories WHERE key = path.key), depth + 1
    FROM path WHERE key IS NOT NULL AND depth < 8
)
SELECT path.wanted, c.key, c.name, c.slug, CAST(c.translations AS text) AS translations FROM path
CROSS JOIN LATERAL (SELECT key, name, slug, translations FROM stanchion_catalog.categories WHERE key = path.key OFFSET 0) AS c --? postgres
CROSS JOIN stanchion_catalog.categories AS c ON c.key = path.key --? !postgres
ORDER BY path.depth DESC
