-- Names of the rate limits to which the key is restricted, separated by spaces. NULL allows all limits.
ALTER TABLE stanchion_web_keys ADD COLUMN limits TEXT;
-- Time at which `creator_person` was removed, or got another role or password. It applies to the key's descendants too.
ALTER TABLE stanchion_web_keys ADD COLUMN orphaned_at_us INTEGER;
