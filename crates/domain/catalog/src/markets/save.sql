-- A new version starts at the moment at which `keep_previous.sql` has ended the one before.
INSERT INTO stanchion_catalog.markets AS m
    (key, currency, status, rate, rounding_step, rounding_ending, follows_sales, version, updated_at)
VALUES ($1, $2, $3, $4, $5, $6, $7, 1, now())
ON CONFLICT (key) DO UPDATE SET status = excluded.status, rate = excluded.rate, rounding_step = excluded.rounding_step,
    rounding_ending = excluded.rounding_ending, follows_sales = excluded.follows_sales, version = m.version + 1,
    updated_at = (SELECT f.replaced_at FROM stanchion_catalog.former_markets AS f WHERE f.key = m.key AND f.version = m.version)
RETURNING key, currency, status, rate, rounding_step, rounding_ending, follows_sales, version, updated_at
