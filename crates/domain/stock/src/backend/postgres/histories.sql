-- The `History` of each shelf, including the product's previous SKUs: one row for each
-- `PastMovement`, or one without any.
SELECT c.position, latest.stopped_at,
    -- A count from before the SKU's epoch is about an earlier product, so the start of the epoch
    -- supersedes it.
    greatest(latest.counted_at, (SELECT at FROM stanchion_stock.stock_movements WHERE c.is_count AND sku = c.sku AND version = c.epoch))
        AS counted_at,
    past.*
FROM unnest((SELECT $1::text[]), $2::bigint[], $3::text[], $4::timestamptz[], $5::timestamptz[], $6::boolean[], $7::uuid[])
    WITH ORDINALITY AS c (sku, epoch, location, since, recorded_since, is_count, order_id, position)
CROSS JOIN LATERAL (
    SELECT max(counted_at) AS counted_at, max(stopped_at) AS stopped_at
    FROM (
        SELECT c.sku, c.epoch
        UNION ALL
        SELECT sku, epoch FROM stanchion_stock.former_skus WHERE present_sku = c.sku AND present_epoch = c.epoch
    ) AS n
    -- The limit prevents a join that reads the whole table.
    CROSS JOIN LATERAL (
        SELECT counted_at, stopped_at FROM stanchion_stock.last_counts
        WHERE sku = n.sku AND epoch = n.epoch AND location = c.location LIMIT 1
    ) AS counts
) AS latest
LEFT JOIN LATERAL (
    SELECT sums.*
    FROM (
        SELECT c.sku, c.epoch, 9223372036854775807 AS last_version
        UNION ALL
        SELECT sku, epoch, last_version FROM stanchion_stock.former_skus WHERE present_sku = c.sku AND present_epoch = c.epoch
    ) AS n
    CROSS JOIN LATERAL (
        SELECT max(at) AS recorded_at, max(coalesce(occurred_at, at)) AS occurred_at,
            sum(CASE WHEN kind = 'counted' THEN 0 ELSE on_hand_delta END)::bigint AS moved,
            sum(coalesce(unapplied_delta, 0))::bigint AS unapplied,
            sum(CASE WHEN reservation_id = c.order_id THEN -confirmed_delta ELSE 0 END)::bigint AS shipped
        FROM stanchion_stock.stock_movements
        -- A report needs movements only if no count has seen it, and a later one has stopped at 0.
        WHERE (c.is_count OR c.order_id IS NOT NULL OR (latest.stopped_at >= c.since AND (latest.counted_at >= c.since) IS NOT true))
            AND sku = n.sku AND version <= n.last_version
            -- Movements have no index of their time, so the ledger is read backwards until it is
            -- old enough.
            AND version > coalesce((
                SELECT version FROM stanchion_stock.stock_movements
                WHERE sku = n.sku AND version > n.epoch AND version <= n.last_version AND at < c.recorded_since
                ORDER BY version DESC LIMIT 1
            ), n.epoch)
            AND coalesce(location, 'default') = c.location
            AND kind IN ('received', 'adjusted', 'transferred', 'fulfilled', 'returned', 'counted')
        GROUP BY coalesce(occurred_at, at) > c.since, on_hand_delta < 0,
            CASE WHEN unapplied_delta IS NOT NULL OR reservation_id = c.order_id THEN version END
    ) AS sums
) AS past ON true
