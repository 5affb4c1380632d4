SELECT id FROM stanchion_catalog.products WHERE sku = $1 AND deleted_at IS NULL
