-- One row for each webhook of the API, and for each that has ever been configured.
CREATE TABLE stanchion_events.webhooks (
    name text PRIMARY KEY,
    -- Tells a webhook of the API from a deleted one with the same name. Empty for a configured one.
    id text NOT NULL DEFAULT '',
    -- Types, window, creator, and the encrypted URL and secrets as JSON. Empty for a configured webhook.
    definition text NOT NULL DEFAULT '',
    -- A new value makes every server load the webhook again. Until then, a server can neither take the lease nor save.
    revision text NOT NULL DEFAULT '',
    -- End of the pause that the receiver has asked for.
    retry_at timestamptz,
    -- Cursor, connection and last error as JSON.
    state text NOT NULL,
    -- The process that sends the events. Its saves count only while the fence is unchanged.
    holder text NOT NULL DEFAULT '',
    fence bigint NOT NULL DEFAULT 0,
    lease_ends_at timestamptz NOT NULL DEFAULT 'epoch'
);

-- The recent requests to each webhook. They have a table of their own, because the row above is rewritten with every cursor.
CREATE TABLE stanchion_events.attempts (
    name text PRIMARY KEY,
    -- The `id` of the webhook.
    id text NOT NULL,
    version bigint NOT NULL,
    -- A JSON array, the newest attempt first.
    entries text NOT NULL
);

-- Events that were set aside because they kept failing while others passed.
CREATE TABLE stanchion_events.failed_events (
    name text NOT NULL,
    event_id text COLLATE "C" NOT NULL,
    event_type text NOT NULL,
    subject text NOT NULL,
    body text NOT NULL,
    -- Result of the last attempt.
    error text NOT NULL,
    -- Number of failed retries since the event was set aside or the webhook was resumed.
    retries bigint NOT NULL,
    failed_at timestamptz NOT NULL,
    -- NULL after the last automatic retry.
    retry_at timestamptz,
    PRIMARY KEY (name, event_id)
);
CREATE INDEX failed_events_due ON stanchion_events.failed_events (name, retry_at) WHERE retry_at IS NOT NULL;
