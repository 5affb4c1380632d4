-- Replaces the id $1 with $2, and returns whether the old row was a copy, such as one from a dump.
UPDATE stanchion_store.instance AS i
SET id = $2, written_by = pg_current_xact_id(), cluster = coalesce(stanchion_store.cluster_id(), i.tableoid::bigint)
FROM stanchion_store.instance AS previous
WHERE i.id = $1
RETURNING (previous.written_by::xid = previous.xmin AND previous.cluster = i.cluster) IS NOT TRUE
