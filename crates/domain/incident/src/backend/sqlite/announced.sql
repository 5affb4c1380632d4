SELECT announced FROM stanchion_incident_incidents WHERE id = ?1
