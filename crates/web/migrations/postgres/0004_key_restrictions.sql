ALTER TABLE stanchion_web.keys
    -- Names of the rate limits to which the key is restricted, separated by spaces. NULL allows all limits.
    ADD COLUMN limits text,
    -- Time at which `creator_person` was removed, or got another role or password. It applies to the key's descendants too.
    ADD COLUMN orphaned_at timestamptz;
