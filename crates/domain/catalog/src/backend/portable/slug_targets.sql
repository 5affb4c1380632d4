SELECT wanted.value AS slug, coalesce(
    (SELECT p.slug FROM stanchion_catalog.products AS p
     WHERE p.slug = wanted.value AND p.slug IS NOT NULL AND p.deleted_at IS NULL AND ($2 OR p.status = 'active') LIMIT 1),
    -- A deleted variant still leads to the group that it was in.
    (SELECT p.slug FROM stanchion_catalog.former_slugs AS f JOIN stanchion_catalog.products AS p ON p.id = f.product_id
     WHERE f.slug = wanted.value AND p.slug <> f.slug)) AS target
FROM json_array_elements_text($1::text::json) AS wanted (value) --? postgres
FROM json_each($1) AS wanted --? !postgres
