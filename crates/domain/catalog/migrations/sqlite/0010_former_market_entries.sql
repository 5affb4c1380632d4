-- The entries of a variant's `markets` that edits have replaced. `entry` is NULL if the variant had none for that market. Like the
-- former prices, they outlive their variant.
CREATE TABLE stanchion_catalog_former_market_entries (
    variant_id BLOB NOT NULL CHECK (length(variant_id) = 16),
    replaced_at_us INTEGER NOT NULL,
    market TEXT NOT NULL,
    entry TEXT,
    PRIMARY KEY (variant_id, replaced_at_us, market)
) STRICT, WITHOUT ROWID;

-- Only a manual update can repeat a time. Damaged JSON is skipped, or it would fail the write that repairs it.
CREATE TRIGGER stanchion_catalog_markets_changed AFTER UPDATE OF markets ON stanchion_catalog_variants
WHEN old.markets IS NOT new.markets AND json_valid(coalesce(old.markets, '{}')) AND json_valid(coalesce(new.markets, '{}'))
BEGIN
    INSERT INTO stanchion_catalog_former_market_entries (variant_id, replaced_at_us, market, entry)
    SELECT old.id, new.updated_at_us, key, old.markets -> fullkey
    FROM (SELECT key, fullkey FROM json_each(old.markets) UNION SELECT key, fullkey FROM json_each(new.markets))
    WHERE key IS NOT NULL AND old.markets -> fullkey IS NOT new.markets -> fullkey
    ON CONFLICT DO NOTHING;
END;
