SELECT key, bytes, hash FROM archived_objects WHERE key > ?1 ORDER BY key LIMIT 500
