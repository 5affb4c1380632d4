-- One crate is newer than the binary, and another one is older.
INSERT INTO stanchion_web.migrations (version, name, checksum, applied_by, min_release) SELECT max(version) + 1, 'teams', '', '99', '0' FROM stanchion_web.migrations;
ALTER TABLE stanchion_web.keys ADD COLUMN team integer DEFAULT 42;
CREATE TABLE stanchion_web.teams (id integer);
INSERT INTO stanchion_web.teams VALUES (7);
DROP TABLE stanchion_events.webhooks;
DROP TABLE stanchion_events.attempts;
DROP TABLE stanchion_events.failed_events;
DELETE FROM stanchion_events.migrations;
