INSERT INTO stanchion_store.collection_pauses (id, ends_at) VALUES ($1, now() + make_interval(secs => $2))
