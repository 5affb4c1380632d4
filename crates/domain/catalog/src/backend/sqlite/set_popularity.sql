UPDATE stanchion_catalog_products SET popularity = ?2 WHERE id = ?1 AND popularity <> ?2 AND deleted_at_us IS NULL
