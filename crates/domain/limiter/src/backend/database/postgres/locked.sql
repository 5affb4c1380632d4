-- Finds the buckets whose rows another transaction has locked.
WITH free AS (
    SELECT id FROM stanchion_limiter.buckets WHERE id = ANY ($1) FOR UPDATE SKIP LOCKED
)
SELECT id FROM stanchion_limiter.buckets WHERE id = ANY ($1) AND id NOT IN (SELECT id FROM free)
