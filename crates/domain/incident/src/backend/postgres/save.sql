WITH pruned AS (
    DELETE FROM stanchion_incident.incidents
    WHERE id <= (SELECT id FROM stanchion_incident.incidents WHERE id <> $1 ORDER BY id DESC LIMIT 1 OFFSET 999) AND id <> $1
)
INSERT INTO stanchion_incident.incidents (id, incident, announced) VALUES ($1, $2, $3)
ON CONFLICT (id) DO UPDATE SET incident = excluded.incident, announced = excluded.announced
