-- Returns the edit of the author $1 with the key $2. That becomes $3 if there is none, or if it is
-- older than the id $4. Simultaneous requests take turns at the row, so they all get the same id.
INSERT INTO stanchion_catalog.action_keys AS k (author_id, action_key, action_id) VALUES ($1, $2, $3)
ON CONFLICT (author_id, action_key) DO UPDATE
SET action_id = CASE WHEN k.action_id < $4 THEN excluded.action_id ELSE k.action_id END
RETURNING action_id AS id
