-- Views of each product by day, counted from 1970.
CREATE TABLE stanchion_catalog_views (
    product_id BLOB NOT NULL CHECK (length(product_id) = 16),
    day INTEGER NOT NULL,
    count INTEGER NOT NULL CHECK (count > 0),
    PRIMARY KEY (product_id, day)
) STRICT, WITHOUT ROWID;

ALTER TABLE stanchion_catalog_products ADD COLUMN popularity INTEGER NOT NULL DEFAULT 0 CHECK (popularity >= 0);
