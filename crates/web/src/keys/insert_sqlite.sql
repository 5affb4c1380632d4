WITH creator AS (
    SELECT ifnull(expires_at_us, 9223372036854775807) AS expires_at_us FROM stanchion_web_keys
    WHERE id = ?7 AND revoked_at_us IS NULL AND (expires_at_us IS NULL OR expires_at_us > ?5)
), expiry AS (
    SELECT min(ifnull(?6, 9223372036854775807), ifnull((SELECT expires_at_us FROM creator), 9223372036854775807)) AS at_us
)
INSERT INTO stanchion_web_keys (id, name, hash, scopes, created_at_us, expires_at_us, creator_key, creator_subject)
SELECT ?1, ?2, ?3, ?4, ?5, nullif(at_us, 9223372036854775807), ?7, ?8 FROM expiry
WHERE ?7 IS NULL OR EXISTS (SELECT 1 FROM creator)
RETURNING id, name, hash, scopes, created_at_us, expires_at_us, revoked_at_us, creator_key, creator_subject
