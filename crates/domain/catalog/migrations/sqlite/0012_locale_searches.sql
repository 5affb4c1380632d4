-- Like `synonyms` and `search_misses`, for each locale. Release 0.2 reads and writes those as a whole, so they cannot get a key for it.
CREATE TABLE stanchion_catalog_locale_synonyms (
    locale TEXT PRIMARY KEY,
    version INTEGER NOT NULL CHECK (version > 0),
    phrases TEXT NOT NULL
) STRICT;

-- It is pruned to 2,000 rows for each locale.
CREATE TABLE stanchion_catalog_locale_search_misses (
    locale TEXT NOT NULL,
    q TEXT NOT NULL,
    dropped_words TEXT NOT NULL,
    count INTEGER NOT NULL CHECK (count > 0),
    last_counted_at_us INTEGER NOT NULL,
    PRIMARY KEY (locale, q)
) STRICT, WITHOUT ROWID;
