ALTER TABLE stanchion_limiter.limits ADD COLUMN initial text NOT NULL DEFAULT 'auto' CHECK (initial IN ('auto', 'full', 'empty'));

-- Creation and latest changes of each limit, also of those in the configuration.
CREATE TABLE stanchion_limiter.histories (
    name text COLLATE "C" PRIMARY KEY CHECK (length(name) BETWEEN 1 AND 64),
    -- Text of a `LimitHistory`.
    history text NOT NULL
);
