-- When a product last became active, or a variant enabled. One that was created that way has no row, so imports write none.
-- A pause of less than a week does not count, or hiding products by mistake would take the prior price from their sales.
CREATE TABLE stanchion_catalog.publications (
    id uuid PRIMARY KEY,
    published_at timestamptz,
    hidden_at timestamptz
);

CREATE FUNCTION stanchion_catalog.remember_publication() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO stanchion_catalog.publications AS p (id, published_at) VALUES (new.id, new.updated_at)
    ON CONFLICT (id) DO UPDATE SET published_at = new.updated_at
    WHERE p.hidden_at IS NULL OR p.hidden_at <= new.updated_at - interval '168 hours';
    RETURN NULL;
END
$$;

CREATE FUNCTION stanchion_catalog.remember_hiding() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO stanchion_catalog.publications (id, hidden_at) VALUES (new.id, new.updated_at)
    ON CONFLICT (id) DO UPDATE SET hidden_at = new.updated_at;
    RETURN NULL;
END
$$;

CREATE TRIGGER activated AFTER UPDATE OF status ON stanchion_catalog.products
    FOR EACH ROW WHEN (new.status = 'active' AND old.status <> 'active')
    EXECUTE FUNCTION stanchion_catalog.remember_publication();

CREATE TRIGGER deactivated AFTER UPDATE OF status ON stanchion_catalog.products
    FOR EACH ROW WHEN (old.status = 'active' AND new.status <> 'active')
    EXECUTE FUNCTION stanchion_catalog.remember_hiding();

CREATE TRIGGER enabled AFTER UPDATE OF enabled ON stanchion_catalog.variants
    FOR EACH ROW WHEN (new.enabled AND NOT old.enabled)
    EXECUTE FUNCTION stanchion_catalog.remember_publication();

CREATE TRIGGER disabled AFTER UPDATE OF enabled ON stanchion_catalog.variants
    FOR EACH ROW WHEN (old.enabled AND NOT new.enabled)
    EXECUTE FUNCTION stanchion_catalog.remember_hiding();
