-- Transaction and cluster that wrote the row. After a restore from a dump they are different.
ALTER TABLE stanchion_store.instance ADD COLUMN written_by xid8, ADD COLUMN cluster bigint;
UPDATE stanchion_store.instance
SET written_by = pg_current_xact_id(), cluster = (SELECT system_identifier FROM pg_control_system());

-- Highest pruned number. An entry with a higher number that is missing was never written in this history.
ALTER TABLE stanchion_store.feed_pruned ADD COLUMN seq bigint NOT NULL DEFAULT 0;

-- Entries of a dump from a cluster with higher transaction ids. Consumers would not see later changes.
DELETE FROM stanchion_store.feed WHERE xid > pg_current_xact_id();
DELETE FROM stanchion_store.feed_pruned WHERE xid > pg_current_xact_id() OR pruned_by > pg_current_xact_id();
