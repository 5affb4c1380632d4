-- The version of the product with which a save has last changed a variant's quantity at a location.
CREATE TABLE stanchion_catalog.saved_quantities (
    variant_id uuid NOT NULL REFERENCES stanchion_catalog.variants (id) ON DELETE CASCADE,
    location text COLLATE "C" NOT NULL,
    version bigint NOT NULL,
    PRIMARY KEY (variant_id, location)
);
