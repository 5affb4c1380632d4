-- Each variant with its stock, and with the key of its sales. Unless $1 is true, only those that
-- shoppers can see.
WITH skus AS (
    SELECT v.sku, v.product_id, v.track_stock AND s.components IS NULL AS has_units, v.cost, v.created_at,
        p.status = 'active' AND v.enabled AS is_for_sale, s.on_hand, s.on_hand - s.reserved AS available,
        coalesce(f.sku, v.sku) AS first_sku, coalesce(f.epoch, s.epoch, 0) AS first_epoch
    FROM stanchion_catalog.variants AS v
    JOIN stanchion_catalog.products AS p ON p.id = v.product_id --? postgres
    CROSS JOIN stanchion_catalog.products AS p INDEXED BY stanchion_catalog_products_by_id_for_stock ON p.id = v.product_id --? !postgres
    LEFT JOIN stanchion_stock.stock AS s ON s.sku = v.sku
    LEFT JOIN stanchion_stock.former_skus AS f ON f.present_sku = s.sku AND f.present_epoch = s.epoch AND f.position = 0
    WHERE $1 OR (p.status = 'active' AND v.enabled)
)
