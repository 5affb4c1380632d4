SELECT wanted.value AS id, (
    SELECT p.slug FROM stanchion_catalog.products AS p
    WHERE p.id = wanted.value::uuid AND p.deleted_at IS NULL --? postgres
    WHERE p.id = unhex(wanted.value, '-') AND p.deleted_at IS NULL --? !postgres
) AS slug
FROM json_array_elements_text($1::text::json) AS wanted (value) --? postgres
FROM json_each($1) AS wanted --? !postgres
