-- `occurred_at` is NULL if the units moved when they were recorded. `unapplied_delta` is the part of a reported change that did not reach
-- `on_hand`, or NULL for none.
ALTER TABLE stanchion_stock.stock_movements ADD COLUMN occurred_at timestamptz, ADD COLUMN unapplied_delta bigint;

-- Release 0.2 knows only `counted_at`, which also advances when a report stops at 0. If it equals `stopped_at`, that was the last thing to
-- happen, and `shelf_counted_at` has the time of the last real count.
ALTER TABLE stanchion_stock.last_counts ADD COLUMN stopped_at timestamptz, ADD COLUMN shelf_counted_at timestamptz;
