ALTER TABLE stanchion_limiter_limits ADD COLUMN initial TEXT NOT NULL DEFAULT 'auto' CHECK (initial IN ('auto', 'full', 'empty'));

-- Creation and latest changes of each limit, also of those in the configuration.
CREATE TABLE stanchion_limiter_histories (
    name TEXT PRIMARY KEY CHECK (length(name) BETWEEN 1 AND 64),
    -- Text of a `LimitHistory`.
    history TEXT NOT NULL
) STRICT, WITHOUT ROWID;
