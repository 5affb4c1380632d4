SELECT version, kind, on_hand_delta, reserved_delta, reservation_id, reason, at FROM stanchion_stock.stock_movements
WHERE sku = $1 AND version < $2 ORDER BY version DESC LIMIT $3
