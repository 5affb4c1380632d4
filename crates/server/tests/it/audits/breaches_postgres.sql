-- Creates one inconsistency of each kind. The trigger would reject them.
ALTER TABLE stanchion_stock.stock DISABLE TRIGGER stock_bounds;
UPDATE stanchion_stock.stock SET on_hand = on_hand + 1 WHERE sku = 'S-1';
UPDATE stanchion_stock.stock SET reserved = reserved - 1 WHERE sku = 'S-2';
UPDATE stanchion_stock.stock SET version = version + 1 WHERE sku = 'S-3';
UPDATE stanchion_stock.stock SET reserved = on_hand + 1 WHERE sku = 'S-4';
UPDATE stanchion_stock.reservations SET state = 'released', lines = '[{"sku": "S-5", "quantity": 2}]'
WHERE id = lpad(to_hex(5 * 50 + 1), 32, '0')::uuid;
UPDATE stanchion_stock.reservations SET created_at = 'epoch', expires_at = now() - interval '11 minutes'
WHERE id = lpad(to_hex(6 * 50 + 40), 32, '0')::uuid;
UPDATE stanchion_catalog.variants SET sku = 'RENAMED' WHERE sku = 'S-99';
UPDATE stanchion_stock.stock SET confirmed = 1 WHERE sku = 'S-7';
-- All sums agree, but the last cart got its units after the shelf was empty.
ALTER TABLE stanchion_stock.stock_movements DISABLE TRIGGER append_only;
UPDATE stanchion_stock.stock_movements SET on_hand_delta = 40 WHERE sku = 'S-6' AND version = 1;
UPDATE stanchion_stock.stock SET on_hand = 0, shortage_version = 1 WHERE sku = 'S-6';
