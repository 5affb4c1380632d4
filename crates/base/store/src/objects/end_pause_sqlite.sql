DELETE FROM stanchion_store_collection_pauses WHERE id = ?1 OR ends_at_us <= ?2
