SELECT id, popularity FROM stanchion_catalog_products
WHERE status IN ('draft', 'active', 'archived') AND popularity > 0 AND deleted_at_us IS NULL
