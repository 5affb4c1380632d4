-- The $2 SKUs after $1, each with the version up to which its carts are removed, and with the time
-- of the next movement.
SELECT sku, examined_version, (
    SELECT m.at FROM stanchion_stock.stock_movements AS m
    WHERE m.sku = page.sku AND m.version > page.examined_version ORDER BY m.version LIMIT 1
) AS next_at
FROM (
    SELECT s.sku, coalesce((SELECT c.examined_version FROM stanchion_stock.removed_carts AS c WHERE c.sku = s.sku), 0) AS examined_version
    FROM stanchion_stock.stock AS s WHERE s.sku > $1 ORDER BY s.sku LIMIT $2
) AS page
ORDER BY sku
