SELECT count(*) FROM stanchion_catalog.products
WHERE deleted_at IS NULL AND terms_version BETWEEN $1 AND $2
