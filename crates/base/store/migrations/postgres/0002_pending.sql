-- The keys that a transaction has changed, as a JSON array. They wait here for about a second, and are then merged into the feed.
-- The table is often empty, and a vacuum that truncated it would lock out sales.
CREATE TABLE stanchion_store.feed_pending (
    id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    keys text NOT NULL,
    created_at timestamptz NOT NULL DEFAULT now()
) WITH (vacuum_truncate = false);
