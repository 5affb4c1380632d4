CREATE INDEX stanchion_catalog_products_by_terms_version
    ON stanchion_catalog_products (CASE WHEN indexed_version = version THEN terms_version ELSE 0 END) WHERE deleted_at_us IS NULL;
