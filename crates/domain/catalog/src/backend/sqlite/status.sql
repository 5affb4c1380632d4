-- The components of an unreadable product can be any text, which must not fail the other reads of a shared query.
SELECT CASE WHEN p.components IS NOT NULL AND p.status = 'active' AND json_valid(p.components) AND EXISTS (
    SELECT 1 FROM json_each(p.components) AS component
    CROSS JOIN stanchion_catalog_products AS part ON part.sku = p.components ->> (component.fullkey || '.sku') AND part.deleted_at_us IS NULL
    WHERE +part.status = 'archived'
) THEN 'archived' ELSE p.status END
FROM stanchion_catalog_products AS p WHERE p.sku = ?1 AND p.deleted_at_us IS NULL
