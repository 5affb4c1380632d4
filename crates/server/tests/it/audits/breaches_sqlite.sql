-- Creates the same inconsistencies as breaches_postgres.sql.
PRAGMA ignore_check_constraints = true;
DROP TRIGGER stanchion_stock_bounds_update;
UPDATE stanchion_stock_stock SET on_hand = on_hand + 1 WHERE sku = 'S-1';
UPDATE stanchion_stock_stock SET reserved = reserved - 1 WHERE sku = 'S-2';
UPDATE stanchion_stock_stock SET version = version + 1 WHERE sku = 'S-3';
UPDATE stanchion_stock_stock SET reserved = on_hand + 1 WHERE sku = 'S-4';
UPDATE stanchion_stock_reservations SET state = 'released', lines = '[{"sku": "S-5", "quantity": 2}]'
WHERE id = unhex(printf('%032x', 5 * 50 + 1));
UPDATE stanchion_stock_reservations SET expires_at_us = 1 WHERE id = unhex(printf('%032x', 6 * 50 + 40));
UPDATE stanchion_catalog_variants SET sku = 'RENAMED' WHERE sku = 'S-99';
UPDATE stanchion_stock_stock SET confirmed = 1 WHERE sku = 'S-7';
-- All sums agree, but the last cart got its units after the shelf was empty.
DROP TRIGGER stanchion_stock_no_update;
UPDATE stanchion_stock_stock_movements SET on_hand_delta = 40 WHERE sku = 'S-6' AND version = 1;
UPDATE stanchion_stock_stock SET on_hand = 0, shortage_version = 1 WHERE sku = 'S-6';
