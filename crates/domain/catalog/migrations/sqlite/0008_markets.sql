-- A market is never deleted and keeps its currency, because the amounts in `variants.markets` would change their meaning.
CREATE TABLE stanchion_catalog_markets (
    key TEXT PRIMARY KEY CHECK (length(key) BETWEEN 1 AND 32),
    currency TEXT NOT NULL CHECK (length(currency) = 3),
    status TEXT NOT NULL CHECK (status IN ('draft', 'private', 'public')),
    -- An exact decimal number, such as '0.94'.
    rate TEXT,
    rounding_step INTEGER CHECK (rounding_step BETWEEN 1 AND 1000000000),
    rounding_ending INTEGER CHECK (rounding_ending >= 0 AND rounding_ending < rounding_step),
    follows_sales INTEGER CHECK (follows_sales IN (0, 1)),
    version INTEGER NOT NULL CHECK (version >= 1),
    updated_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- The replaced versions of each market, with which former prices are converted.
CREATE TABLE stanchion_catalog_former_markets (
    key TEXT NOT NULL,
    status TEXT NOT NULL,
    rate TEXT,
    rounding_step INTEGER,
    rounding_ending INTEGER,
    follows_sales INTEGER CHECK (follows_sales IN (0, 1)),
    version INTEGER NOT NULL,
    updated_at_us INTEGER NOT NULL,
    replaced_at_us INTEGER NOT NULL,
    PRIMARY KEY (key, version)
) STRICT, WITHOUT ROWID;

-- The variant's entries by the key of their market; NULL if it has none.
ALTER TABLE stanchion_catalog_variants ADD COLUMN markets TEXT;
-- The next start or end of a sale in `markets`.
ALTER TABLE stanchion_catalog_variants ADD COLUMN markets_change_at_us INTEGER;
