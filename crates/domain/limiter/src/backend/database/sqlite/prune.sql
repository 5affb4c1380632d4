DELETE FROM stanchion_limiter_buckets WHERE id IN (
    SELECT id FROM stanchion_limiter_buckets WHERE full_at_us <= ?1 ORDER BY full_at_us LIMIT ?2
)
