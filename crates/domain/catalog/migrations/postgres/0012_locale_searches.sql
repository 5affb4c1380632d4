-- Like `synonyms` and `search_misses`, for each locale. Release 0.2 reads and writes those as a whole, so they cannot get a key for it.
CREATE TABLE stanchion_catalog.locale_synonyms (
    locale text COLLATE "C" PRIMARY KEY,
    version bigint NOT NULL CHECK (version > 0),
    phrases text NOT NULL
);

-- It is pruned to 2,000 rows for each locale.
CREATE TABLE stanchion_catalog.locale_search_misses (
    locale text COLLATE "C" NOT NULL,
    q text COLLATE "C" NOT NULL,
    dropped_words text NOT NULL,
    count bigint NOT NULL CHECK (count > 0),
    last_counted_at timestamptz NOT NULL,
    PRIMARY KEY (locale, q)
);
