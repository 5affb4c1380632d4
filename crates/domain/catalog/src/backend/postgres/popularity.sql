SELECT id, popularity FROM stanchion_catalog.products
WHERE status IN ('draft', 'active', 'archived') AND popularity > 0 AND deleted_at IS NULL
