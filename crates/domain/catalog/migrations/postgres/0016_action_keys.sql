-- The edit that an author's requests with this `Action-Key` join. It need not be in `actions`,
-- which gets an edit only with its first change.
CREATE TABLE stanchion_catalog.action_keys (
    author_id text COLLATE "C" NOT NULL,
    action_key text COLLATE "C" NOT NULL,
    action_id uuid NOT NULL,
    PRIMARY KEY (author_id, action_key)
);
CREATE INDEX action_keys_by_action ON stanchion_catalog.action_keys (action_id);
