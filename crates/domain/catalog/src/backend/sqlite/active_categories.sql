SELECT c.name FROM stanchion_catalog_categories AS c
WHERE EXISTS (SELECT 1 FROM stanchion_catalog_products AS p WHERE p.category = c.name AND p.status = 'active' AND p.deleted_at_us IS NULL)
   OR EXISTS (SELECT 1 FROM stanchion_catalog_collections AS m WHERE m.category = c.name AND m.status = 'active')
