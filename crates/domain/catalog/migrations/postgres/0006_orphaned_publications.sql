-- The rows that release 0.2 has left behind. This is a step of its own, because the previous one blocks writes until it commits.
DELETE FROM stanchion_catalog.publications AS p
WHERE NOT EXISTS (SELECT 1 FROM stanchion_catalog.products WHERE id = p.id)
    AND NOT EXISTS (SELECT 1 FROM stanchion_catalog.variants WHERE id = p.id);
