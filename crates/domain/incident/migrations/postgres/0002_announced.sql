-- Number of entries of the incident in the change feed: first `opened`, then `resolved`.
ALTER TABLE stanchion_incident.incidents ADD COLUMN announced integer NOT NULL DEFAULT 2;
