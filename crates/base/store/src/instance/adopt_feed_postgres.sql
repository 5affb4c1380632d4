-- The entries of a dump name transactions of another cluster. If such an id is not finished here,
-- its entries would look new once the cluster reaches it.
UPDATE stanchion_store.feed SET xid = pg_current_xact_id() WHERE xid >= pg_snapshot_xmin(pg_current_snapshot());
DELETE FROM stanchion_store.feed_pruned;
