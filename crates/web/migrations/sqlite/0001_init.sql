-- API keys. Only a keyed hash of each secret is stored.
CREATE TABLE stanchion_web_keys (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    name TEXT NOT NULL CHECK (length(name) BETWEEN 1 AND 100),
    hash BLOB NOT NULL CHECK (length(hash) = 32),
    scopes TEXT NOT NULL,
    -- Names of the queues to which the key is limited, separated by spaces. NULL allows all queues.
    queues TEXT,
    created_at_us INTEGER NOT NULL,
    expires_at_us INTEGER,
    revoked_at_us INTEGER,
    -- Creator: another key, or the subject of a token. Both are NULL for a key from the command line.
    creator_key BLOB REFERENCES stanchion_web_keys (id),
    creator_subject TEXT CHECK (creator_subject IS NULL OR creator_key IS NULL)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_web_keys_by_creator ON stanchion_web_keys (creator_key) WHERE creator_key IS NOT NULL;
