-- New entries follow the restored ones.
SELECT setval(pg_get_serial_sequence('stanchion_store.feed', 'seq'), max(seq)) FROM stanchion_store.feed HAVING max(seq) > 0;
-- A server would otherwise take the database for a dump.
UPDATE stanchion_store.instance
SET written_by = pg_current_xact_id(), cluster = coalesce(stanchion_store.cluster_id(), tableoid::bigint);
