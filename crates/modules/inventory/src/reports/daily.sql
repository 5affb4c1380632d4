-- The days from $2 to $3 of the product $4.
SELECT d.day, CAST(sum(d.sold) AS bigint) AS sold, CAST(sum(d.returned) AS bigint) AS returned
FROM skus AS k CROSS JOIN stanchion_stock.daily_sales AS d
WHERE k.product_id = $4 AND d.sku = k.first_sku AND d.epoch = k.first_epoch AND d.day BETWEEN $2 AND $3
GROUP BY d.day
