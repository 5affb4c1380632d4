-- Reads variants without the other variants of their products.
SELECT {variant}, p.slug AS product_slug, p.status AS product_status, p.version AS product_version, p.updated_at AS product_updated_at,
    p.name AS product_name, --? !locale
    -- The name in the first of the locales $7 that has one. All translations of a cart's products could take megabytes.
    coalesce(( --? locale
        SELECT p.translations -> tag.value ->> 'name' --? locale
        FROM json_array_elements_text($7::text::json) WITH ORDINALITY AS tag (value, key) --? locale postgres
        FROM json_each(CASE WHEN json_valid(p.translations) THEN $7 END) AS tag --? locale !postgres
        WHERE p.translations -> tag.value ->> 'name' IS NOT NULL ORDER BY tag.key LIMIT 1 --? locale
    ), p.name) AS product_name, --? locale
    clock_timestamp() AS read_at, --? clock
    m.key AS market_key, m.currency AS market_currency, m.version AS market_version, m.updated_at AS market_updated_at, --? market
    m.status, m.rate, m.rounding_step, m.rounding_ending, m.follows_sales, --? market
    CASE WHEN v.image_ids IS NOT NULL THEN (
        SELECT json_agg(i.id)::text --? postgres
        SELECT json_group_array(lower(hex(i.id))) --? !postgres
        FROM stanchion_catalog.images AS i WHERE i.product_id = v.product_id
    ) END AS product_image_ids,
    -- The rules of `pick_images` and `images` in `view/shown.rs`. Ids are matched as text, so that an unreadable list fails nothing.
    ( --? image
        SELECT CAST({image} AS text) FROM stanchion_catalog.images AS i WHERE i.id = coalesce( --? image
            (SELECT own.id FROM stanchion_catalog.images AS own --? image
             WHERE own.product_id = v.product_id AND own.state = 'ready' --? image
                 AND strpos(v.image_ids::text, own.id::text) > 0 --? postgres image
                 AND instr(replace(v.image_ids, '-', ''), lower(hex(own.id))) > 0 --? !postgres image
             ORDER BY own.position, own.id LIMIT 1), --? image
            (SELECT other.id FROM stanchion_catalog.images AS other --? image
             WHERE other.product_id = v.product_id AND other.state = 'ready' AND ( --? image
                 NOT EXISTS ( --? image
                     SELECT 1 FROM stanchion_catalog.variants AS o WHERE o.product_id = v.product_id AND o.enabled = false --? image
                         AND strpos(o.image_ids::text, other.id::text) > 0) --? postgres image
                         AND instr(replace(o.image_ids, '-', ''), lower(hex(other.id))) > 0) --? !postgres image
                 OR EXISTS ( --? image
                     SELECT 1 FROM stanchion_catalog.variants AS o WHERE o.product_id = v.product_id AND o.enabled = true --? image
                         AND strpos(o.image_ids::text, other.id::text) > 0)) --? postgres image
                         AND instr(replace(o.image_ids, '-', ''), lower(hex(other.id))) > 0)) --? !postgres image
             ORDER BY other.position, other.id LIMIT 1)) --? image
    ) AS image --? image
    CAST(NULL AS text) AS image --? !image
FROM stanchion_catalog.variants AS v
CROSS JOIN LATERAL ( --? postgres
    SELECT slug, name, status, translations, version, updated_at FROM stanchion_catalog.products WHERE id = v.product_id OFFSET 0 --? postgres
) AS p --? postgres
CROSS JOIN stanchion_catalog.products AS p ON p.id = v.product_id --? !postgres
LEFT JOIN stanchion_catalog.markets AS m ON m.key = $6 --? market
WHERE true
    AND v.id = $1 --? id
    AND v.sku {in texts $1} --? skus
    AND v.barcode {in texts $2} --? barcodes
    AND v.enabled AND p.status = 'active' --? public
    AND v.sku <= $5 --? bounded
    AND v.sku > $3 ORDER BY v.sku LIMIT $4 --? page !barcodes
    -- An expression has no index, so the few variants with these barcodes are not searched among all SKUs.
    AND v.sku || '' > $3 ORDER BY v.sku || '' LIMIT $4 --? page barcodes
