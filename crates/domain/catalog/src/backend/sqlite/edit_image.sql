UPDATE stanchion_catalog_images SET position = ?2, alt = ?3 WHERE id = ?1
