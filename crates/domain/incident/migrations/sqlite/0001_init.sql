-- Incidents as JSON. Only the server that detected an incident writes its row, until that server stops.
CREATE TABLE stanchion_incident_incidents (
    id BLOB NOT NULL PRIMARY KEY CHECK (length(id) = 16),
    incident TEXT NOT NULL,
    -- Number of the last announcement of the timeline that is in the change feed.
    announced INTEGER NOT NULL
) STRICT;

-- The server that may start automatic mitigations.
CREATE TABLE stanchion_incident_lease (
    id INTEGER PRIMARY KEY CHECK (id = 1),
    holder TEXT NOT NULL,
    fence INTEGER NOT NULL,
    expires_at_us INTEGER NOT NULL
) STRICT;
