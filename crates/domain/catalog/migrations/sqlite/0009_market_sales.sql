-- The variants in which a market's sale has yet to start or end.
CREATE INDEX stanchion_catalog_variants_by_market_change
    ON stanchion_catalog_variants (markets_change_at_us) WHERE markets_change_at_us IS NOT NULL;
