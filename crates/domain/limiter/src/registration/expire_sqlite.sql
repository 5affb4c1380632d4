DELETE FROM stanchion_limiter_servers WHERE seen_at_us < ?1
