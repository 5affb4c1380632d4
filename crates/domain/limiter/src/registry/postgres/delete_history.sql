DELETE FROM stanchion_limiter.histories WHERE name = $1
