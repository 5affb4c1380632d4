INSERT INTO stanchion_incident_incidents (id, incident) VALUES (?1, ?2)
ON CONFLICT (id) DO UPDATE SET incident = excluded.incident
