ALTER TABLE stanchion_store.feed ADD COLUMN state text;
DROP TABLE stanchion_store.feed_consumers;
