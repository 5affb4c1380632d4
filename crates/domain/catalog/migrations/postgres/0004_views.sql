-- Views of each product by day, counted from 1970. A foreign key would lock the product for each new row.
CREATE TABLE stanchion_catalog.views (
    product_id uuid NOT NULL,
    day bigint NOT NULL,
    count bigint NOT NULL CHECK (count > 0),
    PRIMARY KEY (product_id, day)
);

-- All existing rows are valid because they are 0. NOT VALID saves a scan of the locked table.
ALTER TABLE stanchion_catalog.products
    ADD COLUMN popularity bigint NOT NULL DEFAULT 0,
    ADD CONSTRAINT products_popularity_check CHECK (popularity >= 0) NOT VALID;
