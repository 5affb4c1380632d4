SELECT state FROM stanchion_limiter_buckets WHERE id = ?1
