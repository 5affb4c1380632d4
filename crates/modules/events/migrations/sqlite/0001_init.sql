-- One row for each webhook of the API, and for each that has ever been configured.
CREATE TABLE stanchion_events_webhooks (
    name TEXT PRIMARY KEY,
    -- Tells a webhook of the API from a deleted one with the same name. Empty for a configured one.
    id TEXT NOT NULL DEFAULT '',
    -- Types, window, creator, and the encrypted URL and secrets as JSON. Empty for a configured webhook.
    definition TEXT NOT NULL DEFAULT '',
    -- A new value makes every server load the webhook again. Until then, a server can neither take the lease nor save.
    revision TEXT NOT NULL DEFAULT '',
    -- End of the pause that the receiver has asked for.
    retry_at_us INTEGER,
    -- Cursor, connection and last error as JSON.
    state TEXT NOT NULL,
    -- The process that sends the events. Its saves count only while the fence is unchanged.
    holder TEXT NOT NULL DEFAULT '',
    fence INTEGER NOT NULL DEFAULT 0,
    lease_ends_at_us INTEGER NOT NULL DEFAULT 0
) STRICT;

-- The recent requests to each webhook. They have a table of their own, because the row above is rewritten with every cursor.
CREATE TABLE stanchion_events_attempts (
    name TEXT PRIMARY KEY,
    -- The `id` of the webhook.
    id TEXT NOT NULL,
    version INTEGER NOT NULL,
    -- A JSON array, the newest attempt first.
    entries TEXT NOT NULL
) STRICT;

-- Events that were set aside because they kept failing while others passed.
CREATE TABLE stanchion_events_failed_events (
    name TEXT NOT NULL,
    event_id TEXT NOT NULL,
    event_type TEXT NOT NULL,
    subject TEXT NOT NULL,
    body TEXT NOT NULL,
    -- Result of the last attempt.
    error TEXT NOT NULL,
    -- Number of failed retries since the event was set aside or the webhook was resumed.
    retries INTEGER NOT NULL,
    failed_at_us INTEGER NOT NULL,
    -- NULL after the last automatic retry.
    retry_at_us INTEGER,
    PRIMARY KEY (name, event_id)
) STRICT;
CREATE INDEX stanchion_events_failed_events_due ON stanchion_events_failed_events (name, retry_at_us) WHERE retry_at_us IS NOT NULL;
