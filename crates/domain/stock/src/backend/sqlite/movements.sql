SELECT version, kind, on_hand_delta, reserved_delta, reservation_id, reason, at_us FROM stanchion_stock_stock_movements
WHERE sku = ?1 AND version < ?2 ORDER BY version DESC LIMIT ?3
