-- One row for each subscription that has ever been configured.
CREATE TABLE stanchion_events_subscriptions (
    name TEXT PRIMARY KEY,
    -- Cursor, connection and last error as JSON.
    state TEXT NOT NULL,
    -- The process that sends the events. Its saves count only while the fence is unchanged.
    holder TEXT NOT NULL DEFAULT '',
    fence INTEGER NOT NULL DEFAULT 0,
    lease_ends_at_us INTEGER NOT NULL DEFAULT 0
) STRICT;
