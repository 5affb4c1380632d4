SELECT DISTINCT key FROM stanchion_store_object_references WHERE key > ?1 ORDER BY key LIMIT 500
