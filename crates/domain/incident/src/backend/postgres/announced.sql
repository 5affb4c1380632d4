SELECT announced FROM stanchion_incident.incidents WHERE id = $1 FOR UPDATE
