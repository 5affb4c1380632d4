-- Skips expired rows that another client has locked, because they must not delay the renewal.
WITH expired AS (
    DELETE FROM stanchion_limiter.servers WHERE id = ANY (ARRAY(
        SELECT id FROM stanchion_limiter.servers WHERE id <> $1 AND seen_at < now() - $2 * interval '1 microsecond'
        FOR UPDATE SKIP LOCKED
    ))
), renewed AS (
    INSERT INTO stanchion_limiter.servers (id, seen_at) VALUES ($1, now())
    ON CONFLICT (id) DO UPDATE SET seen_at = excluded.seen_at
)
SELECT count(*) FROM stanchion_limiter.servers WHERE id <> $1 AND seen_at >= now() - $2 * interval '1 microsecond'
