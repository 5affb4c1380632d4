-- A locale is never deleted, because the columns `translations` refer to its tag.
CREATE TABLE stanchion_catalog_locales (
    tag TEXT PRIMARY KEY CHECK (length(tag) BETWEEN 2 AND 35),
    status TEXT NOT NULL CHECK (status IN ('draft', 'public')),
    -- The translations of options and attributes, as the JSON that the API shows.
    labels TEXT NOT NULL,
    version INTEGER NOT NULL CHECK (version >= 1),
    updated_at_us INTEGER NOT NULL
) STRICT;

-- Translated texts by the tag of their locale, each with a hash of its original; NULL if there are none.
ALTER TABLE stanchion_catalog_products ADD COLUMN translations TEXT;
ALTER TABLE stanchion_catalog_categories ADD COLUMN translations TEXT;
