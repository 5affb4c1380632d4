INSERT INTO stanchion_store_instance (one, id, secret) VALUES (1, ?1, ?2) ON CONFLICT DO NOTHING
