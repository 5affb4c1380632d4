-- The version of the first movement of the SKU $1 at or after the time $2, which counts from 1970.
-- Without one, it is the next version. Times rise with versions, so a binary search finds it with
-- 41 lookups. It takes each step that leads to an earlier movement, or to one that the retention
-- has removed.
WITH RECURSIVE search (earlier, step) AS (
    SELECT CAST(0 AS bigint), CAST(1099511627776 AS bigint)
    UNION ALL
    SELECT earlier + CASE WHEN (
        SELECT at >= timestamptz 'epoch' + $2
        FROM stanchion_stock.stock_movements WHERE sku = $1 AND version <= earlier + step ORDER BY version DESC LIMIT 1
    ) THEN 0 ELSE step END, step / 2
    FROM search WHERE step > 0
)
SELECT coalesce(
    (
        SELECT version FROM stanchion_stock.stock_movements
        WHERE sku = $1 AND version > (SELECT earlier FROM search WHERE step = 0) ORDER BY version LIMIT 1
    ),
    (SELECT version + 1 FROM stanchion_stock.stock WHERE sku = $1),
    1
) AS version
