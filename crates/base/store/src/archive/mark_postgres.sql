-- Uses only columns of the first migration, because a killed restore can leave the others unapplied.
INSERT INTO stanchion_store.instance (id, secret) VALUES ($1, $2) ON CONFLICT DO NOTHING
