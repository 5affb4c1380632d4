INSERT INTO stanchion_catalog_views (product_id, day, count)
SELECT id, ?2, 1 FROM stanchion_catalog_products
WHERE id = ?1 AND deleted_at_us IS NULL AND (status = 'active' OR ?3)
ON CONFLICT DO UPDATE SET count = count + 1
