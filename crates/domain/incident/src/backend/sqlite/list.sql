SELECT id, incident FROM stanchion_incident_incidents WHERE id <= ?1 ORDER BY id DESC LIMIT ?2
