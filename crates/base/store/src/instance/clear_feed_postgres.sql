-- A restored feed can be large.
SET LOCAL statement_timeout = 0;
DELETE FROM stanchion_store.feed;
DELETE FROM stanchion_store.feed_pruned;
DELETE FROM stanchion_store.timelines;
