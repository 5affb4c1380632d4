SELECT id, name, hash, scopes, created_at, expires_at, revoked_at, creator_key, creator_subject, now() AS now
FROM stanchion_web.keys WHERE id = $1 AND revoked_at IS NULL
