-- The caller stops at its limit. The index gives the order, so that no further row is read.
SELECT slug, count(*), max(updated_at_us) FROM stanchion_catalog_products INDEXED BY stanchion_catalog_products_by_options
WHERE slug > ?1 AND deleted_at_us IS NULL AND (status = 'active' OR ?2)
GROUP BY slug ORDER BY slug
