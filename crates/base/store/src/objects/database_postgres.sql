-- The OID alone repeats in other clusters. The id of the instance is replaced when a restored dump
-- is opened.
SELECT coalesce(stanchion_store.cluster_id()::text, (SELECT id::text FROM stanchion_store.instance)) || '/' || oid
FROM pg_database WHERE datname = current_database()
