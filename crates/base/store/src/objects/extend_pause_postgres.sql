UPDATE stanchion_store.collection_pauses SET ends_at = now() + make_interval(secs => $2) WHERE id = $1 AND ends_at > now()
