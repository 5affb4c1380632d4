-- Returns whether the rows are copies, such as those from a dump.
--
-- `pg_upgrade` makes a new cluster too, but keeps the rows and continues their transaction ids. A
-- dump can give this row its old id by chance, so the ids of the feed are checked as well.
SELECT written_by::xid IS DISTINCT FROM xmin
    OR (stanchion_store.cluster_id() IS NULL AND cluster IS DISTINCT FROM tableoid::bigint)
    OR EXISTS (SELECT FROM stanchion_store.feed WHERE xid >= pg_snapshot_xmax(pg_current_snapshot()))
    OR EXISTS (SELECT FROM stanchion_store.feed_pruned WHERE pruned_by >= pg_snapshot_xmax(pg_current_snapshot()))
FROM stanchion_store.instance
