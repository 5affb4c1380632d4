WITH expired AS (
    DELETE FROM stanchion_guard.servers
    WHERE name IN (SELECT name FROM stanchion_guard.servers WHERE expires_at <= now() AND name <> $1 FOR UPDATE SKIP LOCKED)
)
INSERT INTO stanchion_guard.servers (name, applied, expires_at) VALUES ($1, $2, now() + make_interval(secs => $3))
ON CONFLICT (name) DO UPDATE SET applied = excluded.applied, expires_at = excluded.expires_at
