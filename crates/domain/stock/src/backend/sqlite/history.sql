-- The time of the last count of the SKU ?1 with the epoch ?2 at the location ?3, and the units that arrived or left after the time ?4. Both
-- include the product's former SKUs. Movements have no index of their time, so the ledger is read backwards until it is older than that.
-- A count from before the SKU's epoch is about an earlier product, so the start of the epoch ranks as a count.
SELECT
    max((
        SELECT max(at_us) FROM (
            SELECT counted_at_us AS at_us FROM stanchion_stock_last_counts WHERE sku = n.sku AND epoch = n.epoch AND location = ?3
            UNION ALL
            SELECT at_us FROM stanchion_stock_stock_movements WHERE ?4 IS NOT NULL AND sku = ?1 AND version = ?2
        )
    )),
    coalesce(sum(CASE WHEN ?4 IS NOT NULL THEN (
        SELECT sum(on_hand_delta) FROM stanchion_stock_stock_movements
        WHERE sku = n.sku AND version <= n.last_version
            AND version > coalesce((
                SELECT version FROM stanchion_stock_stock_movements
                WHERE sku = n.sku AND version > n.epoch AND version <= n.last_version AND at_us <= ?4
                ORDER BY version DESC LIMIT 1
            ), n.epoch)
            AND coalesce(location, 'default') = ?3 AND kind IN ('received', 'adjusted', 'transferred', 'fulfilled', 'returned')
    ) END), 0)
FROM (
    SELECT ?1 AS sku, ?2 AS epoch, 9223372036854775807 AS last_version
    UNION ALL
    SELECT sku, epoch, last_version FROM stanchion_stock_former_skus WHERE present_sku = ?1 AND present_epoch = ?2
) AS n
