-- A step of its own, so that products can be read while the indexes are built.
CREATE INDEX products_by_popularity
    ON stanchion_catalog.products (status, popularity, id) WHERE deleted_at IS NULL;
CREATE INDEX products_by_popularity_in_category
    ON stanchion_catalog.products (category, status, popularity, id) WHERE deleted_at IS NULL;
