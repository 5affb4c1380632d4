-- Creator of an API key: another key, or the subject of a token. Both are NULL for a key from the command line.
ALTER TABLE stanchion_store_keys ADD COLUMN creator_key BLOB REFERENCES stanchion_store_keys (id);
ALTER TABLE stanchion_store_keys ADD COLUMN creator_subject TEXT CHECK (creator_subject IS NULL OR creator_key IS NULL);
CREATE INDEX stanchion_store_keys_by_creator ON stanchion_store_keys (creator_key) WHERE creator_key IS NOT NULL;
