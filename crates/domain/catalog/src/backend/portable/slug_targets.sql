SELECT wanted.value AS slug, coalesce(
    (SELECT p.slug FROM stanchion_catalog.products AS p
     WHERE p.slug = wanted.value AND p.slug IS NOT NULL AND p.deleted_at IS NULL AND ($2 OR p.status = 'active') LIMIT 1),
    (SELECT f.new_slug FROM stanchion_catalog.former_slugs AS f WHERE f.slug = wanted.value AND f.new_slug <> f.slug)) AS target
FROM json_array_elements_text($1::text::json) AS wanted (value) --? postgres
FROM json_each($1) AS wanted --? !postgres
