-- Changes of access and of the system's protection. Rows are never updated, and only the retention deletes them.
CREATE TABLE stanchion_web.audit_log (
    -- Grows in commit order, and is at least the time of the insert in microseconds.
    id bigint PRIMARY KEY,
    occurred_at timestamptz NOT NULL,
    action text COLLATE "C" NOT NULL,
    -- Such as `person:ID`, `key:ID` or `command-line`. The names are copies, so that they stay as they were at the time.
    actor text COLLATE "C" NOT NULL,
    actor_name text,
    address text,
    target text COLLATE "C",
    target_name text,
    -- A JSON object.
    details text NOT NULL
);
CREATE INDEX audit_log_by_action ON stanchion_web.audit_log (action, id);
CREATE INDEX audit_log_by_actor ON stanchion_web.audit_log (actor, id);
CREATE INDEX audit_log_by_target ON stanchion_web.audit_log (target, id);
CREATE INDEX audit_log_by_time ON stanchion_web.audit_log (occurred_at);
