SELECT id, name, hash, scopes, created_at_us, expires_at_us, revoked_at_us, creator_key, creator_subject
FROM stanchion_web_keys WHERE id < ?1 ORDER BY id DESC LIMIT ?2
