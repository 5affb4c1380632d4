DELETE FROM stanchion_limiter_histories WHERE name = ?1
