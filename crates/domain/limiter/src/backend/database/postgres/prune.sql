DELETE FROM stanchion_limiter.buckets WHERE id = ANY (ARRAY(
    SELECT id FROM stanchion_limiter.buckets WHERE full_at <= now() ORDER BY full_at LIMIT $1 FOR UPDATE SKIP LOCKED
))
