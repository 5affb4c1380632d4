-- The recent sales of each SKU. $6 is the time and $7 the day of the report, and $8 and $9 are
-- those at which the usual four weeks begin. A SKU that has not been on sale ever since has its own
-- first day. Times are in seconds.
WITH periods AS (
    SELECT s.sku, s.epoch, s.version, s.bundle_count, s.unsellable AS unsellable_by_location,
        coalesce(f.sku, s.sku) AS first_sku, coalesce(f.epoch, s.epoch) AS first_epoch,
        s.on_hand - s.reserved AS available, s.safety_stock,
        CASE WHEN s.preorder THEN s.backorder_limit ELSE 0 END AS preorder_allotment,
        CASE WHEN t.since <= $8 THEN $6 - $8 ELSE coalesce(t.seconds, 0) + coalesce($6 - t.since, 0) END AS seconds,
        -- $9 * 86400 - $8 is the offset of the time zone.
        CASE WHEN t.since <= $8 THEN $9 ELSE coalesce((t.first_second + $9 * 86400 - $8) / 86400, $7) END AS first_day
    FROM stanchion_stock.stock AS s
    LEFT JOIN stanchion_stock.former_skus AS f ON f.present_sku = s.sku AND f.present_epoch = s.epoch AND f.position = 0
    LEFT JOIN stanchion_stock.times_on_sale AS t ON t.sku = coalesce(f.sku, s.sku) AND t.epoch = coalesce(f.epoch, s.epoch)
    WHERE s.components IS NULL
), demand AS MATERIALIZED (
    SELECT p.*, available + preorder_allotment - safety_stock AS supply,
        -- Less than a day on sale says too little about a whole one.
        CAST(CASE WHEN seconds > 86400 THEN seconds ELSE 86400 END AS double precision) / 86400 AS days_on_sale,
        -- PostgreSQL adds up the usual weeks of all SKUs faster than it looks them up.
        CASE WHEN first_day = $9 THEN coalesce(usual.demand, 0) ELSE --? postgres
        (
            SELECT CAST(coalesce(sum(d.demand), 0) AS bigint) FROM stanchion_stock.daily_sales AS d
            WHERE d.sku = first_sku AND d.epoch = first_epoch AND d.day >= first_day
        )
        END --? postgres
        AS sold
    FROM periods AS p
    LEFT JOIN ( --? postgres
        SELECT sku, epoch, sum(demand)::bigint AS demand FROM stanchion_stock.daily_sales WHERE day >= $9 GROUP BY sku, epoch --? postgres
    ) AS usual ON usual.sku = first_sku AND usual.epoch = first_epoch --? postgres
), candidates AS MATERIALIZED (
    -- Only the ledger knows where a return went. Returns can only lower a rate, so we skip the SKUs
    -- that last for $5 days without them.
    SELECT r.*, (
        SELECT CAST(coalesce(sum(m.on_hand_delta + coalesce(m.unapplied_delta, 0)), 0) AS bigint)
        FROM (
            SELECT r.sku AS sku, r.epoch AS epoch, r.version AS last_version
            UNION ALL
            SELECT sku, epoch, last_version FROM stanchion_stock.former_skus WHERE present_sku = r.sku AND present_epoch = r.epoch
        ) AS n
        CROSS JOIN stanchion_stock.stock_movements AS m
        INDEXED BY stanchion_stock_movements_returned --? !postgres
        WHERE m.kind = 'returned' AND m.sku = n.sku AND m.version > n.epoch AND m.version <= n.last_version
            AND m.at >= to_timestamp($8 + (r.first_day - $9) * 86400) --? postgres
            AND m.at_us >= ($8 + (r.first_day - $9) * 86400) * 1000000 --? !postgres
            AND (m.location IS NULL OR m.location IN (SELECT code FROM stanchion_stock.locations WHERE sellable))
    ) AS restocked
    FROM demand AS r WHERE bundle_count > 0 OR (sold > 0 AND sold * $5 / days_on_sale > supply)
)
