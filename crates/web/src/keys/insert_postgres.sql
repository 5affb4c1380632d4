-- The lock delays a revocation of the creator until the commit.
WITH creator AS (
    SELECT expires_at FROM stanchion_web.keys
    WHERE id = $6 AND revoked_at IS NULL AND (expires_at IS NULL OR expires_at > now())
    FOR SHARE
)
INSERT INTO stanchion_web.keys (id, name, hash, scopes, expires_at, creator_key, creator_subject)
SELECT $1, $2, $3, $4, LEAST(now() + $5 * interval '1 microsecond', (SELECT expires_at FROM creator)), $6, $7
WHERE $6 IS NULL OR EXISTS (SELECT FROM creator)
RETURNING id, name, hash, scopes, created_at, expires_at, revoked_at, creator_key, creator_subject
