INSERT INTO stanchion_incident_incidents (id, incident, announced) VALUES (?1, ?2, ?3)
ON CONFLICT (id) DO UPDATE SET incident = excluded.incident, announced = excluded.announced
