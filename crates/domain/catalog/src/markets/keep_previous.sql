-- Versions follow each other in time, even if the clock is set back.
INSERT INTO stanchion_catalog.former_markets
    (key, status, rate, rounding_step, rounding_ending, follows_sales, version, updated_at, replaced_at)
SELECT key, status, rate, rounding_step, rounding_ending, follows_sales, version, updated_at,
    greatest(clock_timestamp(), updated_at + interval '1 microsecond')
FROM stanchion_catalog.markets WHERE key = $1
