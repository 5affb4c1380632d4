-- A key expires no later than its creator. The lock delays the creator's revocation until the
-- commit.
WITH creator AS (
    SELECT expires_at FROM stanchion_web.keys
    WHERE id = $6 AND revoked_at IS NULL AND coalesce(expires_at > now(), true)
    FOR SHARE
), ends AS (
    SELECT now() + $5 AS expires_at UNION ALL SELECT expires_at FROM creator
)
INSERT INTO stanchion_web.keys (id, name, hash, scopes, queues, limits, created_at, expires_at, creator_key, creator_subject, creator_person)
SELECT $1, $2, $3, $4, $8, $10, now(), (SELECT min(expires_at) FROM ends), $6, $7, $9
WHERE $6 IS NULL OR EXISTS (SELECT 1 FROM creator)
RETURNING id, name, hash, scopes, queues, limits, created_at, expires_at, revoked_at, creator_key, creator_subject, creator_person
