-- The keys that a transaction has changed, as a JSON array. They wait here for about a second, and are then merged into the feed.
CREATE TABLE stanchion_store_feed_pending (
    id INTEGER PRIMARY KEY,
    keys TEXT NOT NULL,
    created_at_us INTEGER NOT NULL
) STRICT;
