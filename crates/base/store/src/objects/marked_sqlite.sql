SELECT key FROM stanchion_store_objects
WHERE marked_at_us <= ?1 AND (doomed_at_us IS NULL OR doomed_at_us <= ?2)
    AND NOT EXISTS (SELECT 1 FROM stanchion_store_collection_pauses WHERE ends_at_us > ?3)
ORDER BY marked_at_us LIMIT 1
