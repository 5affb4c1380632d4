-- The $2 SKUs after $1, each with the time of its oldest movement. An index of that time would slow
-- every sale.
SELECT s.sku, (
    SELECT m.at
    FROM stanchion_stock.stock_movements AS m WHERE m.sku = s.sku ORDER BY m.version LIMIT 1
) AS first_at
FROM stanchion_stock.stock AS s WHERE s.sku > $1 ORDER BY s.sku LIMIT $2
