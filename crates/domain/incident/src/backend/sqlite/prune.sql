DELETE FROM stanchion_incident_incidents
WHERE id <= (SELECT id FROM stanchion_incident_incidents ORDER BY id DESC LIMIT 1 OFFSET 1000)
