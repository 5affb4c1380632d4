-- The synonyms and the search misses of all languages share one table each. `locale` is empty for
-- the original language.
ALTER TABLE stanchion_catalog.synonyms DROP COLUMN id, ADD COLUMN locale text COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE stanchion_catalog.synonyms ALTER COLUMN locale DROP DEFAULT, ADD PRIMARY KEY (locale);
INSERT INTO stanchion_catalog.synonyms (locale, version, phrases)
SELECT locale, version, phrases FROM stanchion_catalog.locale_synonyms;
DROP TABLE stanchion_catalog.locale_synonyms;

-- It is pruned to 2,000 rows for each language, so sorting them needs no index.
ALTER TABLE stanchion_catalog.search_misses DROP CONSTRAINT search_misses_pkey, ADD COLUMN locale text COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE stanchion_catalog.search_misses ALTER COLUMN locale DROP DEFAULT, ADD PRIMARY KEY (locale, q);
INSERT INTO stanchion_catalog.search_misses (locale, q, dropped_words, count, last_counted_at)
SELECT locale, q, dropped_words, count, last_counted_at FROM stanchion_catalog.locale_search_misses;
DROP TABLE stanchion_catalog.locale_search_misses;
