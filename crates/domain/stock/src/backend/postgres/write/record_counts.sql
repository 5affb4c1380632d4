-- `counted_at` is the later one of the two times, and may have been set alone by release 0.2.
INSERT INTO stanchion_stock.last_counts AS c (sku, epoch, location, shelf_counted_at, stopped_at, counted_at)
SELECT *, greatest(counted_at, stopped_at)
FROM unnest($1::text[], $2::bigint[], $3::text[], $4::timestamptz[], $5::timestamptz[]) AS n (sku, epoch, location, counted_at, stopped_at)
ON CONFLICT (sku, epoch, location) DO UPDATE
SET counted_at = greatest(c.counted_at, excluded.counted_at),
    stopped_at = greatest(c.stopped_at, excluded.stopped_at),
    shelf_counted_at = greatest(c.shelf_counted_at, nullif(c.counted_at, c.stopped_at), excluded.shelf_counted_at)
