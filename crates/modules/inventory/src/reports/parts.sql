-- The tracked components of each bundle, with the key of the bundle's sales. A bundle counts as
-- archived if one of its components is.
, components AS (
    SELECT b.sku AS bundle, coalesce(f.sku, b.sku) AS bundle_first_sku, coalesce(f.epoch, b.epoch) AS bundle_first_epoch,
        v.sku, v.track_stock, CAST(c.value ->> 'quantity' AS bigint) AS per_bundle,
        count(*) FILTER (WHERE 'archived' IN (p.status, bp.status)) OVER (PARTITION BY b.sku) > 0 AS is_archived
    FROM stanchion_stock.stock AS b
    -- The limit is `MAX_COMPONENTS`. Without it, PostgreSQL would expect 100.
    CROSS JOIN LATERAL (SELECT value FROM jsonb_array_elements(b.components) LIMIT 16) AS c --? postgres
    INDEXED BY stanchion_stock_bundles CROSS JOIN json_each(b.components) AS c --? !postgres
    LEFT JOIN stanchion_stock.former_skus AS f
    INDEXED BY stanchion_stock_former_skus_by_present --? !postgres
    ON f.present_sku = b.sku AND f.present_epoch = b.epoch AND f.position = 0
    LEFT JOIN stanchion_catalog.variants AS bv ON bv.sku = b.sku
    LEFT JOIN stanchion_catalog.products AS bp ON bp.id = bv.product_id
    LEFT JOIN stanchion_catalog.variants AS v ON v.sku = c.value ->> 'sku'
    LEFT JOIN stanchion_catalog.products AS p ON p.id = v.product_id
    WHERE b.components IS NOT NULL
), parts AS (
    SELECT * FROM components WHERE track_stock AND NOT is_archived
)
