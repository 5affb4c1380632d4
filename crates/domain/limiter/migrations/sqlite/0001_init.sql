CREATE TABLE stanchion_limiter_limits (
    name TEXT PRIMARY KEY CHECK (length(name) BETWEEN 1 AND 64),
    tokens INTEGER NOT NULL CHECK (tokens >= 1),
    period_us INTEGER NOT NULL CHECK (period_us >= 1),
    burst INTEGER NOT NULL CHECK (burst >= 1),
    fallback TEXT NOT NULL CHECK (fallback IN ('deny', 'allow', 'share')),
    servers INTEGER CHECK (servers BETWEEN 1 AND 65535),
    shadow INTEGER NOT NULL CHECK (shadow IN (0, 1)),
    parts INTEGER NOT NULL CHECK (parts BETWEEN 1 AND 64 AND parts <= burst),
    version INTEGER NOT NULL CHECK (version >= 1),
    updated_at_us INTEGER NOT NULL,
    initial TEXT NOT NULL DEFAULT 'auto' CHECK (initial IN ('auto', 'full', 'empty')),
    -- The requests that the limit covers, as the server describes them. NULL if applications only check it.
    placement TEXT,
    durable INTEGER NOT NULL DEFAULT 0 CHECK (durable IN (0, 1)),
    -- A share without a number is divided among the registered servers.
    CHECK (fallback = 'share' OR servers IS NULL)
) STRICT, WITHOUT ROWID;

-- One row: the version of the last change of any limit. A limit that is made again never gets a version that it had.
CREATE TABLE stanchion_limiter_revision (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    version INTEGER NOT NULL CHECK (version >= 0)
) STRICT;
INSERT INTO stanchion_limiter_revision (id, version) VALUES (1, 0);

-- Buckets that processes share. A missing row is a full bucket.
CREATE TABLE stanchion_limiter_buckets (
    -- Limit, colon, key. Labels after `#` distinguish a limit from a deleted one, and mark overflow buckets and receipts.
    id BLOB PRIMARY KEY CHECK (length(id) BETWEEN 3 AND 400),
    -- Content and leases, as `LendingBucket::to_bytes` writes them.
    state BLOB NOT NULL CHECK (length(state) >= 40),
    -- From this moment the row may be deleted, because the bucket is full. Rounded up, so that most updates leave the index alone.
    full_at_us INTEGER NOT NULL,
    -- The exact moment at which the bucket is full. Until then it counts against the bound of its limit.
    used_until_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_limiter_buckets_full_at ON stanchion_limiter_buckets (full_at_us);

-- Processes that share limits. A process renews its row while it runs.
CREATE TABLE stanchion_limiter_servers (
    id BLOB PRIMARY KEY,
    seen_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- Creation and latest changes of each limit, also of those in the configuration.
CREATE TABLE stanchion_limiter_histories (
    name TEXT PRIMARY KEY CHECK (length(name) BETWEEN 1 AND 64),
    -- Text of a `LimitHistory`.
    history TEXT NOT NULL
) STRICT, WITHOUT ROWID;

-- Rate and burst of single keys, also for limits of the configuration.
CREATE TABLE stanchion_limiter_overrides (
    name TEXT NOT NULL CHECK (length(name) BETWEEN 1 AND 64),
    key TEXT NOT NULL CHECK (length(key) BETWEEN 1 AND 256),
    tokens INTEGER NOT NULL CHECK (tokens >= 1),
    period_us INTEGER NOT NULL CHECK (period_us >= 1),
    burst INTEGER NOT NULL CHECK (burst >= 1),
    updated_at_us INTEGER NOT NULL,
    PRIMARY KEY (name, key)
) STRICT, WITHOUT ROWID;
