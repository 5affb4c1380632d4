-- Reads up to $2 previous prices and market entries, newest first. $1 has a time in microseconds for each variant, after which they count.
SELECT given.id, f.replaced_at, f.regular_price, f.sale_price, f.sale_starts_at, f.sale_ends_at, NULL AS market, NULL AS entry
FROM {numbers $1} AS given
CROSS JOIN LATERAL (SELECT * FROM stanchion_catalog.former_prices --? postgres
    WHERE variant_id = given.id AND replaced_at > to_timestamp(0) + given.number * interval '1 microsecond' OFFSET 0) AS f --? postgres
CROSS JOIN stanchion_catalog.former_prices AS f ON f.variant_id = given.id AND f.replaced_at > given.number --? !postgres
UNION ALL
SELECT given.id, f.replaced_at, NULL, NULL, NULL, NULL, f.market, f.entry
FROM {numbers $1} AS given
CROSS JOIN LATERAL (SELECT * FROM stanchion_catalog.former_market_entries --? postgres
    WHERE variant_id = given.id AND replaced_at > to_timestamp(0) + given.number * interval '1 microsecond' OFFSET 0) AS f --? postgres
CROSS JOIN stanchion_catalog.former_market_entries AS f ON f.variant_id = given.id AND f.replaced_at > given.number --? !postgres
ORDER BY 2 DESC LIMIT $2
