-- $1 is [[sku, epoch, day, sold, returned, demand]].
INSERT INTO stanchion_stock.daily_sales AS d (sku, epoch, day, sold, returned, demand)
SELECT value ->> 0, CAST(value ->> 1 AS bigint), CAST(value ->> 2 AS bigint),
    CAST(value ->> 3 AS bigint), CAST(value ->> 4 AS bigint), CAST(value ->> 5 AS bigint)
FROM jsonb_array_elements($1::text::jsonb) WHERE true
ON CONFLICT (sku, epoch, day) DO UPDATE
SET sold = d.sold + excluded.sold, returned = d.returned + excluded.returned, demand = d.demand + excluded.demand
