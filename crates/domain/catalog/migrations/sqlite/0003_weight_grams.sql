ALTER TABLE stanchion_catalog_products ADD COLUMN weight_grams INTEGER
    CHECK (weight_grams BETWEEN 1 AND 1000000000);
