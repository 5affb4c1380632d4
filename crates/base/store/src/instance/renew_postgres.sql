UPDATE stanchion_store.instance
SET id = $2, written_by = pg_current_xact_id(), cluster = (SELECT system_identifier FROM pg_control_system())
WHERE id = $1
