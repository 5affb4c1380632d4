-- Owners are UUIDv7, so that the primary key sorts them by time.
SELECT key FROM stanchion_store.object_references WHERE owner >= $1 ORDER BY owner DESC LIMIT 20
