-- `occurred_at_us` is NULL if the units moved when they were recorded. `unapplied_delta` is the part of a reported change that did not
-- reach `on_hand`, or NULL for none.
ALTER TABLE stanchion_stock_stock_movements ADD COLUMN occurred_at_us INTEGER;
ALTER TABLE stanchion_stock_stock_movements ADD COLUMN unapplied_delta INTEGER;

-- Release 0.2 knows only `counted_at_us`, which also advances when a report stops at 0. If it equals `stopped_at_us`, that was the last
-- thing to happen, and `shelf_counted_at_us` has the time of the last real count.
ALTER TABLE stanchion_stock_last_counts ADD COLUMN stopped_at_us INTEGER;
ALTER TABLE stanchion_stock_last_counts ADD COLUMN shelf_counted_at_us INTEGER;
