-- For each count: the time of the last one at its location, and the units that arrived or left after its own time. Both include the
-- product's former SKUs. Movements have no index of their time, so the ledger is read backwards until it is older than the count.
-- A count from before the SKU's epoch is about an earlier product, so the start of the epoch ranks as a count.
SELECT
    greatest(
        past.last_count,
        (SELECT at FROM stanchion_stock.stock_movements WHERE c.counted_at IS NOT NULL AND sku = c.sku AND version = c.epoch)
    ),
    past.moved
FROM unnest((SELECT $1::text[]), $2::bigint[], $3::text[], $4::timestamptz[]) WITH ORDINALITY AS c (sku, epoch, location, counted_at, position)
CROSS JOIN LATERAL (
    SELECT
        max((SELECT counted_at FROM stanchion_stock.last_counts WHERE sku = n.sku AND epoch = n.epoch AND location = c.location)) AS last_count,
        coalesce(sum((
            SELECT sum(on_hand_delta) FROM stanchion_stock.stock_movements
            WHERE c.counted_at IS NOT NULL AND sku = n.sku AND version <= n.last_version
                AND version > coalesce((
                    SELECT version FROM stanchion_stock.stock_movements
                    WHERE sku = n.sku AND version > n.epoch AND version <= n.last_version AND at <= c.counted_at
                    ORDER BY version DESC LIMIT 1
                ), n.epoch)
                AND coalesce(location, 'default') = c.location AND kind IN ('received', 'adjusted', 'transferred', 'fulfilled', 'returned')
        )), 0)::bigint AS moved
    FROM (
        SELECT c.sku, c.epoch, 9223372036854775807 AS last_version
        UNION ALL
        SELECT sku, epoch, last_version FROM stanchion_stock.former_skus WHERE present_sku = c.sku AND present_epoch = c.epoch
    ) AS n
) AS past
ORDER BY c.position
