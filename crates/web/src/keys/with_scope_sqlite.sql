SELECT id FROM stanchion_web_keys
WHERE revoked_at_us IS NULL AND coalesce(expires_at_us > ?3, true) AND instr(' ' || scopes || ' ', ' ' || ?1 || ' ') > 0
ORDER BY id DESC LIMIT ?2
