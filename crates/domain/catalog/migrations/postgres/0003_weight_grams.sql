-- All existing rows are valid because they are NULL. NOT VALID saves a scan of the locked table.
ALTER TABLE stanchion_catalog.products
    ADD COLUMN weight_grams bigint,
    ADD CONSTRAINT products_weight_grams_check CHECK (weight_grams BETWEEN 1 AND 1000000000) NOT VALID;
