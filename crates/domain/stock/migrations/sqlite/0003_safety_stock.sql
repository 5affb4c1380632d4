ALTER TABLE stanchion_stock_stock ADD COLUMN safety_stock INTEGER NOT NULL DEFAULT 0;
-- Otherwise `safety_stock` is a copy of the default in `settings`.
ALTER TABLE stanchion_stock_stock ADD COLUMN has_own_safety_stock INTEGER NOT NULL DEFAULT 0;
-- Whether arriving units lower `backorder_limit`.
ALTER TABLE stanchion_stock_stock ADD COLUMN preorder INTEGER NOT NULL DEFAULT 0;
-- Units by which counts have lowered that limit, and whose arrival has not been reported yet.
ALTER TABLE stanchion_stock_stock ADD COLUMN counted_arrivals INTEGER NOT NULL DEFAULT 0;
-- Units that counts have missed, and whose departure has not been reported yet.
ALTER TABLE stanchion_stock_stock ADD COLUMN counted_departures INTEGER NOT NULL DEFAULT 0;
ALTER TABLE stanchion_stock_stock ADD COLUMN restock_expected_at_us INTEGER;
ALTER TABLE stanchion_stock_locations ADD COLUMN public INTEGER NOT NULL DEFAULT 0;
ALTER TABLE stanchion_stock_settings ADD COLUMN safety_stock INTEGER NOT NULL DEFAULT 0;
