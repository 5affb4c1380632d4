-- A market is never deleted and keeps its currency, because the amounts in `variants.markets` would change their meaning.
CREATE TABLE stanchion_catalog.markets (
    key text COLLATE "C" PRIMARY KEY CHECK (length(key) BETWEEN 1 AND 32),
    currency text COLLATE "C" NOT NULL CHECK (length(currency) = 3),
    status text NOT NULL CHECK (status IN ('draft', 'private', 'public')),
    -- An exact decimal number, such as '0.94'.
    rate text,
    rounding_step bigint CHECK (rounding_step BETWEEN 1 AND 1000000000),
    rounding_ending bigint CHECK (rounding_ending >= 0 AND rounding_ending < rounding_step),
    follows_sales boolean,
    version bigint NOT NULL CHECK (version >= 1),
    updated_at timestamptz NOT NULL
);

-- The replaced versions of each market, with which former prices are converted.
CREATE TABLE stanchion_catalog.former_markets (
    key text COLLATE "C" NOT NULL,
    status text NOT NULL,
    rate text,
    rounding_step bigint,
    rounding_ending bigint,
    follows_sales boolean,
    version bigint NOT NULL,
    updated_at timestamptz NOT NULL,
    replaced_at timestamptz NOT NULL,
    PRIMARY KEY (key, version)
);

-- The variant's entries by the key of their market; NULL if it has none.
ALTER TABLE stanchion_catalog.variants ADD COLUMN markets json;
-- The next start or end of a sale in `markets`.
ALTER TABLE stanchion_catalog.variants ADD COLUMN markets_change_at timestamptz;
