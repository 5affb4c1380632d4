-- Reads up to $2 previous prices and market entries, newest first. $1 has a time in microseconds
-- for each variant, after which they count.
SELECT given.id, f.replaced_at, f.regular_price, f.sale_price, f.sale_starts_at, f.sale_ends_at, NULL AS market, NULL AS entry
FROM {numbers $1} AS given CROSS JOIN
LATERAL (SELECT * FROM --? postgres
    stanchion_catalog.former_prices AS f
    WHERE f.variant_id = given.id AND f.replaced_at > timestamptz 'epoch' + given.number * interval '1 microsecond'
OFFSET 0) AS f --? postgres
UNION ALL
SELECT given.id, f.replaced_at, NULL, NULL, NULL, NULL, f.market, f.entry
FROM {numbers $1} AS given CROSS JOIN
LATERAL (SELECT * FROM --? postgres
    stanchion_catalog.former_market_entries AS f
    WHERE f.variant_id = given.id AND f.replaced_at > timestamptz 'epoch' + given.number * interval '1 microsecond'
OFFSET 0) AS f --? postgres
ORDER BY 2 DESC LIMIT $2
