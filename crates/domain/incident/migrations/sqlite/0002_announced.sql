-- Number of entries of the incident in the change feed: first `opened`, then `resolved`.
ALTER TABLE stanchion_incident_incidents ADD COLUMN announced INTEGER NOT NULL DEFAULT 2;
