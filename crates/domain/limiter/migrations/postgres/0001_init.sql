CREATE TABLE stanchion_limiter.limits (
    name text COLLATE "C" PRIMARY KEY CHECK (length(name) BETWEEN 1 AND 64),
    tokens bigint NOT NULL CHECK (tokens >= 1),
    period_us bigint NOT NULL CHECK (period_us >= 1),
    burst bigint NOT NULL CHECK (burst >= 1),
    fallback text NOT NULL CHECK (fallback IN ('deny', 'allow', 'share')),
    servers integer CHECK (servers BETWEEN 1 AND 65535),
    shadow boolean NOT NULL,
    parts integer NOT NULL CHECK (parts BETWEEN 1 AND 64 AND parts <= burst),
    version bigint NOT NULL CHECK (version >= 1),
    updated_at timestamptz NOT NULL,
    initial text NOT NULL DEFAULT 'auto' CHECK (initial IN ('auto', 'full', 'empty')),
    -- The requests that the limit covers, as the server describes them. NULL if applications only check it.
    placement text,
    durable boolean NOT NULL DEFAULT false,
    -- A share without a number is divided among the registered servers.
    CHECK (fallback = 'share' OR servers IS NULL)
);

-- One row: the version of the last change of any limit. A limit that is made again never gets a version that it had.
CREATE TABLE stanchion_limiter.revision (
    id integer PRIMARY KEY CHECK (id = 1),
    version bigint NOT NULL CHECK (version >= 0)
);
INSERT INTO stanchion_limiter.revision (id, version) VALUES (1, 0);

-- Buckets that servers share. A missing row is a full bucket.
CREATE TABLE stanchion_limiter.buckets (
    -- Limit, colon, key. Labels after `#` distinguish a limit from a deleted one, and mark overflow buckets and receipts.
    id bytea PRIMARY KEY CHECK (length(id) BETWEEN 3 AND 400),
    -- Content and leases, as `LendingBucket::to_bytes` writes them.
    state bytea NOT NULL CHECK (length(state) >= 40),
    -- From this moment the row may be deleted, because the bucket is full. Rounded up, so that most updates leave the index alone.
    full_at timestamptz NOT NULL,
    -- The exact moment at which the bucket is full. Until then it counts against the bound of its limit.
    used_until timestamptz NOT NULL
) WITH (fillfactor = 70);
CREATE INDEX buckets_full_at ON stanchion_limiter.buckets (full_at);

-- Servers that share limits. A server renews its row while it runs.
CREATE TABLE stanchion_limiter.servers (
    id uuid PRIMARY KEY,
    seen_at timestamptz NOT NULL
);

-- Creation and latest changes of each limit, also of those in the configuration.
CREATE TABLE stanchion_limiter.histories (
    name text COLLATE "C" PRIMARY KEY CHECK (length(name) BETWEEN 1 AND 64),
    -- Text of a `LimitHistory`.
    history text NOT NULL
);

-- Rate and burst of single keys, also for limits of the configuration.
CREATE TABLE stanchion_limiter.overrides (
    name text COLLATE "C" NOT NULL CHECK (length(name) BETWEEN 1 AND 64),
    key text COLLATE "C" NOT NULL CHECK (length(key) BETWEEN 1 AND 256),
    tokens bigint NOT NULL CHECK (tokens >= 1),
    period_us bigint NOT NULL CHECK (period_us >= 1),
    burst bigint NOT NULL CHECK (burst >= 1),
    updated_at timestamptz NOT NULL,
    PRIMARY KEY (name, key)
);
