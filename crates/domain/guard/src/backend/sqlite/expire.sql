DELETE FROM stanchion_guard_servers WHERE expires_at_us <= ?1
