-- The numbers are plain `bigint`s, because adding a column of the domain `units` would rewrite the table.
ALTER TABLE stanchion_stock.stock
    ADD COLUMN safety_stock bigint NOT NULL DEFAULT 0,
    -- Otherwise `safety_stock` is a copy of the default in `settings`.
    ADD COLUMN has_own_safety_stock boolean NOT NULL DEFAULT false,
    -- Whether arriving units lower `backorder_limit`.
    ADD COLUMN preorder boolean NOT NULL DEFAULT false,
    -- Units by which counts have lowered that limit, and whose arrival has not been reported yet.
    ADD COLUMN counted_arrivals bigint NOT NULL DEFAULT 0,
    -- Units that counts have missed, and whose departure has not been reported yet.
    ADD COLUMN counted_departures bigint NOT NULL DEFAULT 0,
    ADD COLUMN restock_expected_at timestamptz;
ALTER TABLE stanchion_stock.locations ADD COLUMN public boolean NOT NULL DEFAULT false;
ALTER TABLE stanchion_stock.settings ADD COLUMN safety_stock bigint NOT NULL DEFAULT 0;
