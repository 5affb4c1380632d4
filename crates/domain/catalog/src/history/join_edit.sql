-- Returns the edit of the author $1 with the key $2. That becomes $3 if there is none, if it is
-- older than the id $4, or if an undo's task names it. Simultaneous requests take turns at the row,
-- so they all get the same id.
INSERT INTO stanchion_catalog.action_keys AS k (author_id, action_key, action_id) VALUES ($1, $2, $3)
ON CONFLICT (author_id, action_key) DO UPDATE SET action_id = CASE
    WHEN k.action_id < $4 OR (
        SELECT 1 FROM stanchion_catalog.runs AS r
        WHERE r.action_id > k.action_id
            AND r.task LIKE '%' || k.action_id::text || '%' --? postgres
            AND replace(r.task, '-', '') LIKE '%' || lower(hex(k.action_id)) || '%' --? !postgres
        ORDER BY r.action_id LIMIT 1
    ) IS NOT NULL THEN excluded.action_id
    ELSE k.action_id
END
RETURNING action_id AS id
