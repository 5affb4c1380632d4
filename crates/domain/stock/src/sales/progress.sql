SELECT now() AS read_at, count(*) AS pending_orders, min(confirmed_at) AS oldest_at,
    (SELECT time_zone FROM stanchion_stock.sales_settings WHERE id = 1) AS time_zone,
    (SELECT redate_after FROM stanchion_stock.sales_settings WHERE id = 1) AS redate_after
FROM (
    SELECT confirmed_at FROM stanchion_stock.reservations
    WHERE confirmed_at IS NOT NULL AND NOT imported AND tallied_version < version
    ORDER BY confirmed_at LIMIT 1000
) AS page
