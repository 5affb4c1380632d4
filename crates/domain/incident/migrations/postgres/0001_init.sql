-- Incidents as JSON. Only the server that detected an incident writes its row.
CREATE TABLE stanchion_incident.incidents (
    id uuid PRIMARY KEY,
    incident text NOT NULL,
    -- Number of entries of the incident in the change feed: first `opened`, then `resolved`.
    announced integer NOT NULL
);

-- The server that may start automatic mitigations.
CREATE TABLE stanchion_incident.lease (
    id integer PRIMARY KEY CHECK (id = 1),
    holder text NOT NULL,
    fence bigint NOT NULL,
    expires_at timestamptz NOT NULL
);
