-- What to order for $5 days. $6 is the time and $7 the day of the report, and $8 and $9 are those at which the usual four weeks begin. A
-- SKU that has not been on sale ever since has its own first day. Times are in seconds. Few SKUs need an order, so the catalog comes last.
WITH demand AS MATERIALIZED (
    SELECT s.sku, s.on_hand - s.reserved AS available, s.safety_stock,
        CASE WHEN s.preorder THEN s.backorder_limit ELSE 0 END AS preorder_allotment,
        CASE WHEN t.since <= $8 THEN $6 - $8 ELSE coalesce(t.seconds, 0) + coalesce($6 - t.since, 0) END AS seconds,
        -- PostgreSQL adds up the usual weeks of all SKUs faster than it looks them up.
        CASE WHEN t.since <= $8 THEN usual.demand ELSE --? postgres
        (
            SELECT CAST(sum(d.demand) AS bigint) FROM stanchion_stock.daily_sales AS d
            WHERE d.sku = coalesce(f.sku, s.sku) AND d.epoch = coalesce(f.epoch, s.epoch)
                -- $9 * 86400 - $8 is the offset of the time zone.
                AND d.day >= CASE WHEN t.since <= $8 THEN $9 ELSE coalesce((t.first_second + $9 * 86400 - $8) / 86400, $7) END
        )
        END --? postgres
        AS sold
    FROM stanchion_stock.stock AS s
    LEFT JOIN stanchion_stock.former_skus AS f ON f.present_sku = s.sku AND f.present_epoch = s.epoch AND f.position = 0
    LEFT JOIN stanchion_stock.times_on_sale AS t ON t.sku = coalesce(f.sku, s.sku) AND t.epoch = coalesce(f.epoch, s.epoch)
    LEFT JOIN ( --? postgres
        SELECT sku, epoch, sum(demand)::bigint AS demand FROM stanchion_stock.daily_sales WHERE day >= $9 GROUP BY sku, epoch --? postgres
    ) AS usual ON usual.sku = t.sku AND usual.epoch = t.epoch --? postgres
    WHERE s.components IS NULL
), rates AS (
    -- Less than a day on sale says too little about a whole one.
    SELECT *, CAST(CASE WHEN seconds > 86400 THEN seconds ELSE 86400 END AS double precision) / 86400 AS days_on_sale
    FROM demand WHERE sold > 0
), needs AS (
    -- SQLite has no `ceil`. The place is the thousandths of days that are left, and then the fastest seller among those with none.
    SELECT *, CAST(round(sold * $5 / days_on_sale + 0.499999) AS bigint) + safety_stock - available - preorder_allotment AS quantity,
        CAST(CASE WHEN available > 0 THEN 1000 * days_on_sale * available / sold ELSE -1000 * sold / days_on_sale END AS bigint) AS place
    FROM rates
), listed AS (
    -- $1 is as in `skus.sql`.
    SELECT * FROM needs AS n WHERE quantity > 0 AND (
        SELECT v.track_stock AND p.status <> 'archived' AND ($1 OR (p.status = 'active' AND v.enabled))
        FROM stanchion_catalog.variants AS v JOIN stanchion_catalog.products AS p ON p.id = v.product_id WHERE v.sku = n.sku
    )
)
