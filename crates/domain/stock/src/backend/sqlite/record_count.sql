-- `counted_at_us` is the later one of the two times, and may have been set alone by release 0.2.
-- `max` would return NULL for a missing time, so 0 stands in for it.
INSERT INTO stanchion_stock_last_counts (sku, epoch, location, shelf_counted_at_us, stopped_at_us, counted_at_us)
VALUES (?1, ?2, ?3, ?4, ?5, max(coalesce(?4, 0), coalesce(?5, 0)))
ON CONFLICT (sku, epoch, location) DO UPDATE
SET counted_at_us = max(counted_at_us, excluded.counted_at_us),
    stopped_at_us = nullif(max(coalesce(stopped_at_us, 0), coalesce(?5, 0)), 0),
    shelf_counted_at_us = nullif(max(iif(counted_at_us = stopped_at_us, coalesce(shelf_counted_at_us, 0), counted_at_us), coalesce(?4, 0)), 0)
