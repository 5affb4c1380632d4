-- Returns a row if a sale has started or ended, in the shop or in a market.
SELECT 1 WHERE coalesce(
    (SELECT 1 FROM stanchion_catalog.variants WHERE price_changes_at <= now() ORDER BY price_changes_at LIMIT 1),
    (SELECT 1 FROM stanchion_catalog.variants WHERE markets_change_at <= now() ORDER BY markets_change_at LIMIT 1)
) IS NOT NULL
