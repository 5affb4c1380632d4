-- Creator of an API key: another key, or the subject of a token. Both are NULL for a key from the command line.
ALTER TABLE stanchion_store.keys
    ADD COLUMN creator_key uuid REFERENCES stanchion_store.keys (id),
    ADD COLUMN creator_subject text,
    ADD CHECK (creator_subject IS NULL OR creator_key IS NULL);
CREATE INDEX keys_by_creator ON stanchion_store.keys (creator_key) WHERE creator_key IS NOT NULL;
