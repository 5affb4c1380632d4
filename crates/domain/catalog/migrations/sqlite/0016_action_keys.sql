-- The `Action-Key` with which further requests of the author can join an edit.
ALTER TABLE stanchion_catalog_actions ADD COLUMN action_key TEXT;
