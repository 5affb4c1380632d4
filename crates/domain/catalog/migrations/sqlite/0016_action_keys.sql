-- The edit that an author's requests with this `Action-Key` join. It need not be in `actions`,
-- which gets an edit only with its first change.
CREATE TABLE stanchion_catalog_action_keys (
    author_id TEXT NOT NULL,
    action_key TEXT NOT NULL,
    action_id BLOB NOT NULL,
    PRIMARY KEY (author_id, action_key)
) STRICT;
CREATE INDEX stanchion_catalog_action_keys_by_action ON stanchion_catalog_action_keys (action_id);
