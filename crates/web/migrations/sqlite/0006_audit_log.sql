-- Changes of access and of the system's protection. Rows are never updated, and only the retention deletes them.
CREATE TABLE stanchion_web_audit_log (
    -- Grows in commit order, and is at least the time of the insert in microseconds.
    id INTEGER PRIMARY KEY,
    occurred_at_us INTEGER NOT NULL,
    action TEXT NOT NULL,
    -- Such as `person:ID`, `key:ID` or `command-line`. The names are copies, so that they stay as they were at the time.
    actor TEXT NOT NULL,
    actor_name TEXT,
    address TEXT,
    target TEXT,
    target_name TEXT,
    -- A JSON object.
    details TEXT NOT NULL
) STRICT;
CREATE INDEX stanchion_web_audit_log_by_action ON stanchion_web_audit_log (action, id);
CREATE INDEX stanchion_web_audit_log_by_actor ON stanchion_web_audit_log (actor, id);
CREATE INDEX stanchion_web_audit_log_by_target ON stanchion_web_audit_log (target, id);
CREATE INDEX stanchion_web_audit_log_by_time ON stanchion_web_audit_log (occurred_at_us);
