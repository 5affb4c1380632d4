-- A publication ends with the row of its product or variant, whichever release deletes that. A restored variant counts as new.
CREATE TRIGGER stanchion_catalog_purged AFTER DELETE ON stanchion_catalog_products
BEGIN
    DELETE FROM stanchion_catalog_publications WHERE id = old.id;
END;

CREATE TRIGGER stanchion_catalog_removed AFTER DELETE ON stanchion_catalog_variants
BEGIN
    DELETE FROM stanchion_catalog_publications WHERE id = old.id;
END;
