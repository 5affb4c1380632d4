DELETE FROM archived_objects WHERE key = ?1
