INSERT INTO archived_objects (key, bytes, hash) VALUES (?1, ?2, ?3)
