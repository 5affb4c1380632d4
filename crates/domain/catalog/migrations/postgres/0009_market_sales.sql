-- no-transaction
-- The variants in which a market's sale has yet to start or end.
CREATE INDEX CONCURRENTLY IF NOT EXISTS variants_by_market_change ON stanchion_catalog.variants (markets_change_at)
    WHERE markets_change_at IS NOT NULL;
