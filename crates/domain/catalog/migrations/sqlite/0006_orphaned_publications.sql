-- The rows that release 0.2 has left behind.
DELETE FROM stanchion_catalog_publications AS p
WHERE NOT EXISTS (SELECT 1 FROM stanchion_catalog_products WHERE id = p.id)
    AND NOT EXISTS (SELECT 1 FROM stanchion_catalog_variants WHERE id = p.id);
