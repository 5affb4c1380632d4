-- Incidents as JSON. Only the server that detected an incident writes its row, until that server stops.
CREATE TABLE stanchion_incident.incidents (
    id uuid PRIMARY KEY,
    incident text NOT NULL,
    -- Number of the last announcement of the timeline that is in the change feed.
    announced integer NOT NULL
);

-- The server that may start automatic mitigations.
CREATE TABLE stanchion_incident.lease (
    id integer PRIMARY KEY CHECK (id = 1),
    holder text NOT NULL,
    fence bigint NOT NULL,
    expires_at timestamptz NOT NULL
);
