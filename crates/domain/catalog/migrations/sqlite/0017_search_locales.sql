-- The synonyms and the search misses of all languages share one table each. `locale` is empty for
-- the original language.
INSERT INTO stanchion_catalog_locale_synonyms (locale, version, phrases)
SELECT '', version, phrases FROM stanchion_catalog_synonyms;
DROP TABLE stanchion_catalog_synonyms;
ALTER TABLE stanchion_catalog_locale_synonyms RENAME TO stanchion_catalog_synonyms;

-- It is pruned to 2,000 rows for each language, so sorting them needs no index.
INSERT INTO stanchion_catalog_locale_search_misses (locale, q, dropped_words, count, last_counted_at_us)
SELECT '', q, dropped_words, count, last_counted_at_us FROM stanchion_catalog_search_misses;
DROP TABLE stanchion_catalog_search_misses;
ALTER TABLE stanchion_catalog_locale_search_misses RENAME TO stanchion_catalog_search_misses;
