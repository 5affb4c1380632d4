DELETE FROM stanchion_store.collection_pauses WHERE id = $1 OR ends_at <= now()
