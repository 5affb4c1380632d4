SELECT count(*) FROM (SELECT 1 FROM stanchion_limiter.buckets LIMIT $1) AS rows
