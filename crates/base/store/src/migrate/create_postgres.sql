DO $$
BEGIN
    -- Checked first, because the role may lack the privilege to create a schema.
    IF to_regclass('stanchion_{component}.migrations') IS NULL THEN
        CREATE SCHEMA IF NOT EXISTS stanchion_{component};
        CREATE TABLE stanchion_{component}.migrations (
            version bigint PRIMARY KEY,
            name text NOT NULL,
            checksum text NOT NULL,
            -- The release that applied the step, and the oldest one that works with it.
            applied_by text NOT NULL,
            min_release text NOT NULL,
            applied_at timestamptz NOT NULL DEFAULT now()
        );
    END IF;
END
$$
