UPDATE stanchion_store_instance SET id = id
