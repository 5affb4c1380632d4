WITH RECURSIVE descendant AS (
    SELECT id FROM stanchion_web.keys WHERE creator_key = $1 OR creator_person = $1
    UNION ALL
    SELECT child.id FROM descendant JOIN stanchion_web.keys AS child ON child.creator_key = descendant.id
)
SELECT id, name, hash, scopes, queues, limits, created_at, expires_at, revoked_at, creator_key, creator_subject, creator_person
FROM descendant JOIN stanchion_web.keys USING (id)
WHERE revoked_at IS NULL AND coalesce(expires_at > now(), true)
ORDER BY id LIMIT $2
