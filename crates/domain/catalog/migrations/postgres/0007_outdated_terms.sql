-- A step of its own, so that products can be read while the index is built.
CREATE INDEX products_by_terms_version
    ON stanchion_catalog.products ((CASE WHEN indexed_version = version THEN terms_version ELSE 0 END)) WHERE deleted_at IS NULL;
