CREATE INDEX stanchion_catalog_products_by_popularity
    ON stanchion_catalog_products (status, popularity) WHERE deleted_at_us IS NULL;
CREATE INDEX stanchion_catalog_products_by_popularity_in_category
    ON stanchion_catalog_products (category, status, popularity) WHERE deleted_at_us IS NULL;

-- Narrow rows by number, like `stanchion_catalog_products_sort_keys`.
CREATE INDEX stanchion_catalog_products_popularity_keys ON stanchion_catalog_products (number, popularity);
