-- The version of the product with which a save has last changed a variant's quantity at a location.
CREATE TABLE stanchion_catalog_saved_quantities (
    variant_id BLOB NOT NULL REFERENCES stanchion_catalog_variants (id) ON DELETE CASCADE,
    location TEXT NOT NULL,
    version INTEGER NOT NULL,
    PRIMARY KEY (variant_id, location)
) STRICT, WITHOUT ROWID;
