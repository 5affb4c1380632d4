SELECT id, name, hash, scopes, created_at, expires_at, revoked_at, creator_key, creator_subject
FROM stanchion_web.keys WHERE id < $1 ORDER BY id DESC LIMIT $2
