CREATE TABLE IF NOT EXISTS stanchion_{component}_migrations (
    version INTEGER PRIMARY KEY,
    name TEXT NOT NULL,
    checksum TEXT NOT NULL,
    -- The release that applied the step, and the oldest one that works with it.
    applied_by TEXT NOT NULL,
    min_release TEXT NOT NULL,
    applied_at TEXT NOT NULL DEFAULT (strftime('%Y-%m-%dT%H:%M:%fZ', 'now'))
) STRICT
