-- The variants with their available units and their `level`, which is the position of an
-- `Availability`: at the location $1, or in the whole shop if it is NULL. It repeats
-- `Supply::exact`, so that the database can filter and sort. Uncounted variants have no
-- `available`. $11 is true for short SKUs only. In `elsewhere`, the empty key has the backorders,
-- and the default location has the rest of the totals.
WITH bundles AS (
    SELECT b.sku,
        min(CASE
            WHEN p.status = 'archived' THEN 0
            WHEN NOT v.track_stock THEN NULL
            WHEN s.on_hand > s.reserved THEN (s.on_hand - s.reserved) / CAST(c.value ->> 'quantity' AS bigint)
            ELSE 0
        END) AS available,
        min(CASE
            WHEN p.status = 'archived' THEN 0
            WHEN NOT v.track_stock THEN 3
            WHEN s.backorder_limit = 0 AND s.on_hand - s.reserved - s.safety_stock < CAST(c.value ->> 'quantity' AS bigint) THEN 0
            WHEN s.backorder_limit = 0 AND s.on_hand - s.reserved - s.safety_stock <= s.low_stock THEN 2
            WHEN s.on_hand - s.reserved >= CAST(c.value ->> 'quantity' AS bigint)
                THEN CASE WHEN s.on_hand - s.reserved > s.low_stock THEN 3 ELSE 2 END
            WHEN s.on_hand - s.reserved + s.backorder_limit >= CAST(c.value ->> 'quantity' AS bigint) THEN 1
            ELSE 0
        END) AS level
    FROM stanchion_stock.stock AS b
    -- The limit is `MAX_COMPONENTS`. Without it, PostgreSQL would expect 100.
    CROSS JOIN LATERAL (SELECT value FROM jsonb_array_elements(b.components) LIMIT 16) AS c --? postgres
    INDEXED BY stanchion_stock_bundles CROSS JOIN json_each(b.components) AS c --? !postgres
    LEFT JOIN stanchion_stock.stock AS s ON s.sku = c.value ->> 'sku'
    LEFT JOIN stanchion_catalog.variants AS v ON v.sku = c.value ->> 'sku'
    LEFT JOIN stanchion_catalog.products AS p ON p.id = v.product_id
    -- Only a filter by level and an order by units need them, and a location has none.
    WHERE b.components IS NOT NULL AND $1 IS NULL AND ($2 IS NOT NULL OR $8 <> 0)
    GROUP BY b.sku
), units AS (
    SELECT v.sku, v.product_id, p.name_key, v.barcode, s.low_stock, b.level AS bundle_level,
        CASE WHEN p.status = 'active' AND NOT v.enabled THEN 'draft' ELSE p.status END AS status,
        CASE
            WHEN b.sku IS NOT NULL THEN b.available
            WHEN s.unsellable -> $1 IS NOT NULL THEN 0
            WHEN NOT v.track_stock THEN NULL
            WHEN $1 <> 'default' THEN
                (s.elsewhere -> $1 -> 'on_hand')::bigint - (s.elsewhere -> $1 -> 'reserved')::bigint --? postgres
                (s.elsewhere ->> ('$."' || $1 || '".on_hand')) - (s.elsewhere ->> ('$."' || $1 || '".reserved')) --? !postgres
            WHEN $1 IS NULL OR s.elsewhere IS NULL THEN coalesce(s.on_hand - s.reserved, 0)
            ELSE stanchion_stock.available_at_default(s) --? postgres
            ELSE s.on_hand - s.reserved - (SELECT sum((e.value ->> 'on_hand') - (e.value ->> 'reserved')) FROM json_each(s.elsewhere) AS e) --? !postgres
        END AS available,
        -- NULL unless a safety stock applies. It is kept from the total, so it limits every
        -- location.
        CASE WHEN v.track_stock AND s.safety_stock > 0 AND s.backorder_limit = 0 THEN s.on_hand - s.reserved - s.safety_stock END AS offerable,
        -- A backorder has no location.
        $1 IS NULL AND s.on_hand - s.reserved + s.backorder_limit > 0 AS can_backorder
    FROM stanchion_catalog.variants AS v
    JOIN stanchion_catalog.products AS p ON p.id = v.product_id --? postgres
    INDEXED BY stanchion_catalog_variants_by_sku_for_stock --? !postgres
    CROSS JOIN stanchion_catalog.products AS p INDEXED BY stanchion_catalog_products_by_id_for_stock ON p.id = v.product_id --? !postgres
    LEFT JOIN stanchion_stock.stock AS s ON s.sku = v.sku
    LEFT JOIN bundles AS b ON b.sku = v.sku
    WHERE (NOT $11 OR s.shortage_version > 0) AND CASE
        WHEN $1 IS NULL THEN true
        WHEN $1 = 'default' THEN s.components IS NULL AND (s.default_stocked
            OR coalesce(s.elsewhere - '', '{}') = '{}') --? postgres
            OR coalesce(json_remove(s.elsewhere, '$.""'), '{}') = '{}') --? !postgres
        ELSE coalesce(s.elsewhere -> $1, s.unsellable -> $1) IS NOT NULL
    END
), levels AS (
    SELECT sku, product_id, status, name_key, barcode, available, name_key || ' ' || lower(sku) || ' ' || coalesce(barcode, '') AS words,
        coalesce(bundle_level, CASE
            WHEN offerable <= 0 THEN 0
            WHEN offerable <= low_stock AND available > 0 THEN 2
            WHEN coalesce(available > coalesce(low_stock, 0), true) THEN 3
            WHEN available > 0 THEN 2
            WHEN can_backorder THEN 1
            ELSE 0
        END) AS level
    FROM units
), matches AS (
    -- $8 is 1 or -1 to sort by units, with uncounted variants last, and $9 is true to sort by name.
    SELECT sku, product_id, barcode, level,
        CASE WHEN $8 = 0 THEN 0 ELSE coalesce($8 * available, 2000000000000) END AS number,
        CASE WHEN $9 THEN name_key ELSE '' END AS name
    FROM levels
    WHERE ($2 IS NULL OR level = $2) AND ($3 IS NULL OR status = $3)
        AND ($4 IS NULL OR words LIKE $4 ESCAPE '!') AND ($5 IS NULL OR words LIKE $5 ESCAPE '!')
        AND ($6 IS NULL OR words LIKE $6 ESCAPE '!') AND ($7 IS NULL OR words LIKE $7 ESCAPE '!')
)
SELECT sku, product_id, CAST(level AS bigint) AS level, number, name FROM matches
