WITH RECURSIVE descendant AS (
    SELECT id FROM stanchion_web_keys WHERE creator_key = ?1
    UNION ALL
    SELECT child.id FROM descendant JOIN stanchion_web_keys AS child ON child.creator_key = descendant.id
)
SELECT id, name, hash, scopes, created_at_us, expires_at_us, revoked_at_us, creator_key, creator_subject
FROM descendant JOIN stanchion_web_keys USING (id)
WHERE revoked_at_us IS NULL AND (expires_at_us IS NULL OR expires_at_us > ?3)
ORDER BY id LIMIT ?2
