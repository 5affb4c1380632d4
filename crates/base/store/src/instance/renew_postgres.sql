-- Replaces the id $1 with $2. Returns whether the database is in another cluster now.
UPDATE stanchion_store.instance AS i
SET id = $2, written_by = pg_current_xact_id(), cluster = coalesce(stanchion_store.cluster_id(), i.tableoid::bigint)
FROM stanchion_store.instance AS previous
WHERE i.id = $1
RETURNING previous.cluster IS DISTINCT FROM i.cluster
