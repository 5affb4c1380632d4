INSERT INTO stanchion_stock.uncounted_shipments AS u (sku, epoch, shipped_at)
SELECT * FROM unnest($1::text[], $2::bigint[], $3::timestamptz[])
ON CONFLICT (sku, epoch) DO UPDATE SET shipped_at = greatest(u.shipped_at, excluded.shipped_at), locations = NULL
