-- One lookup for each slug. Its order selects the index, as in `statuses.sql`.
SELECT
    {product}
FROM (SELECT DISTINCT unnest((SELECT $1::text[]))) AS wanted (slug), LATERAL (
    SELECT * FROM stanchion_catalog.products WHERE slug = ANY (ARRAY[wanted.slug]) AND deleted_at IS NULL AND slug IS NOT NULL
    ORDER BY slug OFFSET 0
) AS p
ORDER BY p.slug, p.position, p.id
