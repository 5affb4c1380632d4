-- Adds the counts in the JSON object $2 to those of the locale $1. Rows are locked in the order of
-- their texts, so that two servers do not deadlock.
INSERT INTO stanchion_catalog.search_misses AS m (locale, q, dropped_words, count, last_counted_at)
SELECT $1, key, value ->> 'dropped_words', CAST(value ->> 'count' AS bigint), now()
FROM json_each($2::text::json)
WHERE true ORDER BY key
ON CONFLICT (locale, q) DO UPDATE
SET count = m.count + excluded.count, dropped_words = excluded.dropped_words, last_counted_at = excluded.last_counted_at
