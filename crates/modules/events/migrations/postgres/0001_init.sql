-- One row for each subscription that has ever been configured.
CREATE TABLE stanchion_events.subscriptions (
    name text PRIMARY KEY,
    -- Cursor, connection and last error as JSON.
    state text NOT NULL,
    -- The process that sends the events. Its saves count only while the fence is unchanged.
    holder text NOT NULL DEFAULT '',
    fence bigint NOT NULL DEFAULT 0,
    lease_ends_at timestamptz NOT NULL DEFAULT 'epoch'
);
