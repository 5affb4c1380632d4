-- Needs the same rights as a write, but leaves the row as it is: its transaction identifies the
-- history of the database.
SELECT id FROM stanchion_store.instance FOR UPDATE
