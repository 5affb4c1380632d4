INSERT INTO stanchion_incident_lease (id, holder, fence, expires_at_us) VALUES (1, ?1, 1, ?2)
ON CONFLICT (id) DO UPDATE SET holder = ?1, fence = fence + 1, expires_at_us = ?2
WHERE holder = ?1 OR expires_at_us <= ?3
RETURNING fence
