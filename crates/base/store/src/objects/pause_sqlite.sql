INSERT INTO stanchion_store_collection_pauses (id, ends_at_us) VALUES (?1, ?3)
