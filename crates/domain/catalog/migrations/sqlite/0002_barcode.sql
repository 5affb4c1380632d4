ALTER TABLE stanchion_catalog_products ADD COLUMN barcode TEXT
    CHECK (length(barcode) IN (8, 12, 13, 14) AND barcode NOT GLOB '*[^0-9]*');
