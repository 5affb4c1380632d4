-- Like count.sql, for the locale $1 and the counts $2.
INSERT INTO stanchion_catalog.locale_search_misses AS m (locale, q, dropped_words, count, last_counted_at)
SELECT $1, key, value ->> 'dropped_words', CAST(value ->> 'count' AS bigint), now()
FROM json_each($2::text::json)
WHERE true ORDER BY key
ON CONFLICT (locale, q) DO UPDATE
SET count = m.count + excluded.count, dropped_words = excluded.dropped_words, last_counted_at = excluded.last_counted_at
