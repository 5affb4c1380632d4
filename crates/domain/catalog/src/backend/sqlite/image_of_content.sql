SELECT i.id
FROM stanchion_catalog_products AS p JOIN stanchion_catalog_images AS i ON i.product = p.number
WHERE p.id = ?1 AND i.content_hash = ?2
