-- Keeps the later of each time. `max` returns NULL if one of the two is missing.
INSERT INTO stanchion_stock_last_counts (sku, epoch, location, counted_at_us, stopped_at_us)
VALUES (?1, ?2, ?3, ?4, ?5)
ON CONFLICT (sku, epoch, location) DO UPDATE
SET counted_at_us = coalesce(max(counted_at_us, ?4), counted_at_us, ?4),
    stopped_at_us = coalesce(max(stopped_at_us, ?5), stopped_at_us, ?5)
