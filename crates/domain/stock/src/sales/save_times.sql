-- $1 is an array with the columns of each row.
INSERT INTO stanchion_stock.times_on_sale (sku, epoch, traced_sku, traced_version, since, days, seconds, first_second)
SELECT value ->> 0, CAST(value ->> 1 AS bigint), value ->> 2, CAST(value ->> 3 AS bigint),
    CAST(value ->> 4 AS bigint), value ->> 5, CAST(value ->> 6 AS bigint), CAST(value ->> 7 AS bigint)
FROM jsonb_array_elements($1::text::jsonb) WHERE true
ON CONFLICT (sku, epoch) DO UPDATE SET traced_sku = excluded.traced_sku, traced_version = excluded.traced_version,
    since = excluded.since, days = excluded.days, seconds = excluded.seconds, first_second = excluded.first_second
