-- API keys. Only a keyed hash of each secret is stored.
CREATE TABLE stanchion_web.keys (
    id uuid PRIMARY KEY,
    name text NOT NULL CHECK (length(name) BETWEEN 1 AND 100),
    hash bytea NOT NULL CHECK (length(hash) = 32),
    scopes text[] NOT NULL,
    -- Names of the queues to which the key is limited, separated by spaces. NULL allows all queues.
    queues text,
    created_at timestamptz NOT NULL DEFAULT now(),
    expires_at timestamptz,
    revoked_at timestamptz,
    -- Creator: another key, or the subject of a token. Both are NULL for a key from the command line.
    creator_key uuid REFERENCES stanchion_web.keys (id),
    creator_subject text,
    CHECK (creator_subject IS NULL OR creator_key IS NULL)
);
CREATE INDEX keys_by_creator ON stanchion_web.keys (creator_key) WHERE creator_key IS NOT NULL;
