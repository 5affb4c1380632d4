-- Waits for other transactions that are adding the row, and makes later ones wait. `remove_empty.sql` removes it again.
INSERT INTO stanchion_stock.stock (sku, on_hand, reserved, version, updated_at) VALUES ($1, 0, 0, 1, now())
ON CONFLICT (sku) DO NOTHING
