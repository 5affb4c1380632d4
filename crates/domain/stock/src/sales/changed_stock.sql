-- The stock rows after $1 and up to $2 that have new movements. After a rename, those of the new
-- SKU continue the same row of times.
SELECT * FROM (
    SELECT s.sku, s.version, s.on_hand - s.confirmed AS unsold, s.backorder_limit, s.safety_stock, t.since, t.days,
        coalesce(f.sku, s.sku) AS first_sku, coalesce(f.epoch, s.epoch) AS first_epoch,
        CASE WHEN t.traced_sku = s.sku AND t.traced_version >= s.epoch THEN t.traced_version
            -- The product was restored. The write-off that began this epoch has ended its time on
            -- sale.
            WHEN t.traced_sku = s.sku THEN s.epoch - 1
            ELSE s.epoch END AS known_version
    FROM stanchion_stock.stock AS s
    -- The limits make PostgreSQL look each row up, instead of reading both tables for every page.
    LEFT JOIN LATERAL (SELECT * FROM stanchion_stock.former_skus AS f --? postgres
        WHERE f.present_sku = s.sku AND f.present_epoch = s.epoch AND f.position = 0 LIMIT 1) AS f ON true --? postgres
    LEFT JOIN LATERAL (SELECT * FROM stanchion_stock.times_on_sale AS t --? postgres
        WHERE t.sku = coalesce(f.sku, s.sku) AND t.epoch = coalesce(f.epoch, s.epoch) LIMIT 1) AS t ON true --? postgres
    LEFT JOIN stanchion_stock.former_skus AS f ON f.present_sku = s.sku AND f.present_epoch = s.epoch AND f.position = 0 --? !postgres
    LEFT JOIN stanchion_stock.times_on_sale AS t ON t.sku = coalesce(f.sku, s.sku) AND t.epoch = coalesce(f.epoch, s.epoch) --? !postgres
    WHERE s.sku > $1 AND s.sku <= $2 AND s.components IS NULL
) AS page
WHERE version > known_version ORDER BY sku
