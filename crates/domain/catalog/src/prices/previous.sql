SELECT replaced_at, regular_price, sale_price, sale_starts_at, sale_ends_at
FROM stanchion_catalog.former_prices
WHERE variant_id = $1 AND replaced_at <= timestamptz 'epoch' + $2
ORDER BY replaced_at DESC LIMIT $3
