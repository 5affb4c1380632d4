-- Only the rows of the page get the day of their last sale, which takes a lookup for each.
SELECT paged.*, (
    SELECT d.day FROM stanchion_stock.daily_sales AS d
    WHERE d.sku = paged.first_sku AND d.epoch = paged.first_epoch AND d.sold + d.demand > 0 ORDER BY d.day DESC LIMIT 1
) AS last_day
FROM paged ORDER BY place, sku
