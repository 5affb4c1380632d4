-- The products that have sold from the day $5 to the day $6. Any one of its SKUs stands for a
-- product. SQLite looks up the days of each SKU, while PostgreSQL is faster if it first adds up all
-- SKUs.
, listed AS (
    SELECT min(k.sku) AS sku, CAST(-sum(d.sold) AS bigint) AS place, CAST(sum(d.returned) AS bigint) AS returned
    FROM skus AS k CROSS JOIN (
        SELECT sku, epoch, sum(sold)::bigint AS sold, sum(returned)::bigint AS returned --? postgres
        SELECT sku, epoch, sold, returned --? !postgres
        FROM stanchion_stock.daily_sales WHERE day BETWEEN $5 AND $6
        GROUP BY sku, epoch --? postgres
    ) AS d
    WHERE d.sku = k.first_sku AND d.epoch = k.first_epoch
    GROUP BY k.product_id HAVING sum(d.sold) > 0
)
