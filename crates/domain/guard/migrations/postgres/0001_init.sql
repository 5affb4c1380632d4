-- The audit trail. The entry with the greatest id is the present state of its subject: a mitigation or a switch.
CREATE TABLE stanchion_guard.entries (
    id uuid PRIMARY KEY,
    subject text COLLATE "C" NOT NULL CHECK (length(subject) BETWEEN 1 AND 100),
    -- Action, author and reason as JSON.
    entry text NOT NULL,
    ends_at timestamptz NOT NULL
);
CREATE INDEX entries_by_subject ON stanchion_guard.entries (subject, id);
CREATE INDEX entries_by_end ON stanchion_guard.entries (ends_at);

-- Running processes, with the newest entries that they have applied.
CREATE TABLE stanchion_guard.servers (
    name text COLLATE "C" PRIMARY KEY,
    applied text NOT NULL,
    expires_at timestamptz NOT NULL
);
