DELETE FROM stanchion_store.feed;
DELETE FROM stanchion_store.feed_pruned;
DELETE FROM stanchion_store.timelines;
