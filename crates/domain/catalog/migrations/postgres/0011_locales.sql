-- A locale is never deleted, because the columns `translations` refer to its tag.
CREATE TABLE stanchion_catalog.locales (
    tag text COLLATE "C" PRIMARY KEY CHECK (length(tag) BETWEEN 2 AND 35),
    status text NOT NULL CHECK (status IN ('draft', 'public')),
    -- The translations of options and attributes, as the JSON that the API shows.
    labels text NOT NULL,
    version bigint NOT NULL CHECK (version >= 1),
    updated_at timestamptz NOT NULL
);

-- Translated texts by the tag of their locale, each with a hash of its original; NULL if there are none.
ALTER TABLE stanchion_catalog.products ADD COLUMN translations json;
ALTER TABLE stanchion_catalog.categories ADD COLUMN translations json;
