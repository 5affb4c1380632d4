SELECT id FROM stanchion_web.keys
WHERE revoked_at IS NULL AND coalesce(expires_at > now(), true) AND $1 = ANY (scopes)
ORDER BY id DESC LIMIT $2
