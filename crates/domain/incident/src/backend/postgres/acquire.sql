INSERT INTO stanchion_incident.lease (id, holder, fence, expires_at) VALUES (1, $1, 1, now() + make_interval(secs => $2))
ON CONFLICT (id) DO UPDATE SET holder = $1, fence = lease.fence + 1, expires_at = excluded.expires_at
WHERE lease.holder = $1 OR lease.expires_at <= now()
RETURNING fence
