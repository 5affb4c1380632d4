SELECT name, applied FROM stanchion_guard_servers WHERE expires_at_us > ?1 ORDER BY name LIMIT 1000
