-- Removes up to $2 rows of actions before $1 from one table.
DELETE FROM stanchion_catalog.actions WHERE id {in SELECT id FROM stanchion_catalog.actions --? actions
DELETE FROM stanchion_catalog.runs WHERE action_id {in SELECT action_id FROM stanchion_catalog.runs --? runs
DELETE FROM stanchion_catalog.run_items WHERE ctid {in SELECT ctid FROM stanchion_catalog.run_items --? run_items postgres
DELETE FROM stanchion_catalog.run_items WHERE rowid {in SELECT rowid FROM stanchion_catalog.run_items --? run_items !postgres
DELETE FROM stanchion_catalog.changes WHERE ctid {in SELECT ctid FROM stanchion_catalog.changes --? changes postgres
DELETE FROM stanchion_catalog.changes WHERE rowid {in SELECT rowid FROM stanchion_catalog.changes --? changes !postgres
DELETE FROM stanchion_catalog.stock_changes WHERE ctid {in SELECT ctid FROM stanchion_catalog.stock_changes --? stock_changes postgres
DELETE FROM stanchion_catalog.stock_changes WHERE rowid {in SELECT rowid FROM stanchion_catalog.stock_changes --? stock_changes !postgres
    WHERE id < $1 ORDER BY id LIMIT $2 --? actions
    WHERE action_id < $1 ORDER BY action_id LIMIT $2 --? !actions
    FOR UPDATE SKIP LOCKED --? postgres
}
RETURNING 1
