-- Buckets that processes share. A missing row is a full bucket.
CREATE TABLE stanchion_limiter_buckets (
    -- Limit, colon, key.
    id BLOB PRIMARY KEY CHECK (length(id) BETWEEN 3 AND 321),
    -- Content and leases, as `LendingBucket::to_bytes` writes them.
    state BLOB NOT NULL CHECK (length(state) >= 40),
    -- From this moment the row may be deleted, because the bucket is full. Rounded up, so that most updates leave the index alone.
    full_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_limiter_buckets_full_at ON stanchion_limiter_buckets (full_at_us);

-- Processes that share limits. A process renews its row while it runs.
CREATE TABLE stanchion_limiter_servers (
    id BLOB PRIMARY KEY,
    seen_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
