UPDATE stanchion_store_instance SET id = ?1
