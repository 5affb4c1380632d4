SELECT sku FROM stanchion_catalog.products WHERE slug = $1 AND options_key = $2 AND deleted_at IS NULL
