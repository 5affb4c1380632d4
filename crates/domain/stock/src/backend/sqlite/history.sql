-- The `History` of the SKU ?1 with the epoch ?2 at the location ?3, including the product's
-- previous SKUs: one row for each `PastMovement`, or one without any. ?4 to ?7 describe its
-- `Purpose`: `since`, `recorded_since`, `is_count` and `order`.
WITH names AS NOT MATERIALIZED (
    SELECT ?1 AS sku, ?2 AS epoch, 9223372036854775807 AS last_version
    UNION ALL
    SELECT sku, epoch, last_version FROM stanchion_stock_former_skus WHERE present_sku = ?1 AND present_epoch = ?2
), latest AS (
    SELECT max(counted_at) AS counted_at, max(stopped_at) AS stopped_at
    FROM (
        SELECT counted_at_us AS counted_at, stopped_at_us AS stopped_at
        FROM names CROSS JOIN stanchion_stock_last_counts USING (sku, epoch)
        WHERE location = ?3
        UNION ALL
        -- A count from before the SKU's epoch is about an earlier product, so the start of the
        -- epoch supersedes it.
        SELECT at_us, NULL FROM stanchion_stock_stock_movements WHERE ?6 AND sku = ?1 AND version = ?2
    )
), past AS (
    SELECT max(at_us) AS recorded_at, max(coalesce(occurred_at_us, at_us)) AS occurred_at,
        sum(iif(kind = 'counted', 0, on_hand_delta)) AS moved,
        sum(coalesce(unapplied_delta, 0)) AS unapplied,
        sum(iif(reservation_id = ?7, -confirmed_delta, 0)) AS shipped
    FROM latest CROSS JOIN names AS n CROSS JOIN stanchion_stock_stock_movements USING (sku)
    -- A report needs movements only if no count has seen it, and a later one has stopped at 0.
    WHERE (?6 OR ?7 IS NOT NULL OR (latest.stopped_at >= ?4 AND (latest.counted_at >= ?4) IS NOT true))
        AND version <= n.last_version
        -- Movements have no index of their time, so the ledger is read backwards until it is old
        -- enough.
        AND version > coalesce((
            SELECT version FROM stanchion_stock_stock_movements
            WHERE sku = n.sku AND version > n.epoch AND version <= n.last_version AND at_us < ?5
            ORDER BY version DESC LIMIT 1
        ), n.epoch)
        AND coalesce(location, 'default') = ?3
        AND kind IN ('received', 'adjusted', 'transferred', 'fulfilled', 'returned', 'counted')
    GROUP BY n.sku, coalesce(occurred_at_us, at_us) > ?4, on_hand_delta < 0,
        CASE WHEN unapplied_delta IS NOT NULL OR reservation_id = ?7 THEN version END
)
SELECT counted_at AS counted_at_us, stopped_at AS stopped_at_us, recorded_at AS recorded_at_us, occurred_at AS occurred_at_us,
    moved, unapplied, shipped
FROM latest LEFT JOIN past
