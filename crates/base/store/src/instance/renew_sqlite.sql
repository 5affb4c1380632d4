UPDATE stanchion_store_instance SET id = ?2 WHERE id = ?1
