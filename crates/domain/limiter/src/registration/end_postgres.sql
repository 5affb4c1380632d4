DELETE FROM stanchion_limiter.servers WHERE id = $1
