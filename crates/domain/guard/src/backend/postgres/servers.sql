SELECT name, applied FROM stanchion_guard.servers WHERE expires_at > now() ORDER BY name LIMIT 1000
