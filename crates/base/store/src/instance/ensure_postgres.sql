INSERT INTO stanchion_store.instance (id, secret, written_by, cluster)
SELECT $1, $2, pg_current_xact_id(), system_identifier FROM pg_control_system()
ON CONFLICT DO NOTHING
