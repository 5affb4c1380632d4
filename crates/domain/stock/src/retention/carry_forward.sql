-- Adds units to the balance of the SKU $1 at the location $2, which then ends with the movement $5.
INSERT INTO stanchion_stock.opening_balances AS b (sku, location, on_hand, reserved, confirmed, backorder_limit, version, moved_at)
SELECT sku, $2, $3, $4, $6, $7, version, at
FROM stanchion_stock.stock_movements WHERE sku = $1 AND version = $5
ON CONFLICT (sku, location) DO UPDATE
SET on_hand = b.on_hand + excluded.on_hand, reserved = b.reserved + excluded.reserved, confirmed = b.confirmed + excluded.confirmed,
    backorder_limit = b.backorder_limit + excluded.backorder_limit, version = excluded.version, moved_at = excluded.moved_at
