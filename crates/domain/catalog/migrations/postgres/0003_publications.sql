-- When a product last became active, or a variant enabled. One that was created that way has no row, so imports write none.
CREATE TABLE stanchion_catalog.publications (
    id uuid PRIMARY KEY,
    published_at timestamptz NOT NULL
);

CREATE FUNCTION stanchion_catalog.remember_publication() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO stanchion_catalog.publications (id, published_at)
    VALUES (new.id, new.updated_at) ON CONFLICT (id) DO UPDATE SET published_at = new.updated_at;
    RETURN NULL;
END
$$;

CREATE TRIGGER activated AFTER UPDATE OF status ON stanchion_catalog.products
    FOR EACH ROW WHEN (new.status = 'active' AND old.status <> 'active')
    EXECUTE FUNCTION stanchion_catalog.remember_publication();

CREATE TRIGGER enabled AFTER UPDATE OF enabled ON stanchion_catalog.variants
    FOR EACH ROW WHEN (new.enabled AND NOT old.enabled)
    EXECUTE FUNCTION stanchion_catalog.remember_publication();
