-- Buckets that servers share. A missing row is a full bucket.
CREATE TABLE stanchion_limiter.buckets (
    -- Limit, colon, key.
    id bytea PRIMARY KEY CHECK (length(id) BETWEEN 3 AND 321),
    -- Content and leases, as `LendingBucket::to_bytes` writes them.
    state bytea NOT NULL CHECK (length(state) >= 40),
    -- From this moment the row may be deleted, because the bucket is full. Rounded up, so that most updates leave the index alone.
    full_at timestamptz NOT NULL
) WITH (fillfactor = 70);
CREATE INDEX buckets_full_at ON stanchion_limiter.buckets (full_at);

-- Servers that share limits. A server renews its row while it runs.
CREATE TABLE stanchion_limiter.servers (
    id uuid PRIMARY KEY,
    seen_at timestamptz NOT NULL
);
