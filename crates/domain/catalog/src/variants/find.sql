-- Reads variants without the other variants of their products. `variants.rs` adds the WHERE clause.
SELECT {variant}, p.slug AS product_slug, p.status AS product_status, p.version AS product_version, p.updated_at AS product_updated_at,
    p.name AS product_name, --? !locale
    -- The name in the first of the locales $2 that has one. All translations of a cart's products
    -- could take megabytes.
    coalesce((SELECT p.translations -> tag.value ->> 'name' --? locale
        FROM json_array_elements_text($2::text::json) WITH ORDINALITY AS tag (value, key) --? locale postgres
        FROM json_each(CASE WHEN json_valid(p.translations) THEN $2 END) AS tag --? locale !postgres
        WHERE p.translations -> tag.value ->> 'name' IS NOT NULL ORDER BY tag.key LIMIT 1), p.name) AS product_name, --? locale
    clock_timestamp() AS read_at, --? postgres
    m.key AS market_key, m.currency AS market_currency, m.version AS market_version, m.updated_at AS market_updated_at, --? market
    m.status, m.rate, m.rounding_step, m.rounding_ending, m.follows_sales, --? market
    CASE WHEN v.image_ids IS NOT NULL THEN (
        SELECT json_agg(i.id)::text --? postgres
        SELECT json_group_array(lower(hex(i.id))) --? !postgres
        FROM stanchion_catalog.images AS i WHERE i.product_id = v.product_id
    ) END AS product_image_ids,
    ({variant_image}) AS image --? image
    CAST(NULL AS text) AS image --? !image
FROM stanchion_catalog.variants AS v
CROSS JOIN LATERAL ( --? postgres
    SELECT slug, name, status, translations, version, updated_at FROM stanchion_catalog.products WHERE id = v.product_id OFFSET 0 --? postgres
) AS p --? postgres
CROSS JOIN stanchion_catalog.products AS p ON p.id = v.product_id --? !postgres
LEFT JOIN stanchion_catalog.markets AS m ON m.key = $3 --? market
