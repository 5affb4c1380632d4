UPDATE stanchion_store_collection_pauses SET ends_at_us = ?3 WHERE id = ?1 AND ends_at_us > ?2
