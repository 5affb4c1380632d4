INSERT INTO stanchion_stock.last_counts AS c (sku, epoch, location, counted_at, stopped_at)
SELECT * FROM unnest($1::text[], $2::bigint[], $3::text[], $4::timestamptz[], $5::timestamptz[])
ON CONFLICT (sku, epoch, location) DO UPDATE
SET counted_at = greatest(c.counted_at, excluded.counted_at), stopped_at = greatest(c.stopped_at, excluded.stopped_at)
