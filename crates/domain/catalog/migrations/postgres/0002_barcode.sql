-- All existing rows are valid because they are NULL. NOT VALID saves a scan of the locked table.
ALTER TABLE stanchion_catalog.products
    ADD COLUMN barcode text COLLATE "C",
    ADD CONSTRAINT products_barcode_check CHECK (barcode ~ '^([0-9]{8}|[0-9]{12,14})$') NOT VALID;
