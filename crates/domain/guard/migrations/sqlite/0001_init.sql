-- The audit trail. The entry with the greatest id is the present state of its subject: a mitigation or a switch.
CREATE TABLE stanchion_guard_entries (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    subject TEXT NOT NULL CHECK (length(subject) BETWEEN 1 AND 100),
    -- Action, author and reason as JSON.
    entry TEXT NOT NULL,
    ends_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_guard_entries_by_subject ON stanchion_guard_entries (subject, id);
CREATE INDEX stanchion_guard_entries_by_end ON stanchion_guard_entries (ends_at_us);

-- Running processes, with the newest entries that they have applied.
CREATE TABLE stanchion_guard_servers (
    name TEXT PRIMARY KEY,
    applied TEXT NOT NULL,
    expires_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
