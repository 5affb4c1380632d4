ALTER TABLE stanchion_store_feed ADD COLUMN state TEXT;
DROP TABLE stanchion_store_feed_consumers;
