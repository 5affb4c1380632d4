-- A publication ends with the row of its product or variant, whichever release deletes that. A restored variant counts as new.
CREATE FUNCTION stanchion_catalog.forget_publication() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    DELETE FROM stanchion_catalog.publications WHERE id = old.id;
    RETURN NULL;
END
$$;

CREATE TRIGGER purged AFTER DELETE ON stanchion_catalog.products
    FOR EACH ROW EXECUTE FUNCTION stanchion_catalog.forget_publication();

CREATE TRIGGER removed AFTER DELETE ON stanchion_catalog.variants
    FOR EACH ROW EXECUTE FUNCTION stanchion_catalog.forget_publication();
