DELETE FROM stanchion_limiter_servers WHERE id = ?1
