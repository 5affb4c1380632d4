SELECT count(*) FROM (SELECT 1 FROM stanchion_limiter_buckets LIMIT ?1)
