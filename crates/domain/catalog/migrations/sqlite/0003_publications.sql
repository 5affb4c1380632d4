-- When a product last became active, or a variant enabled. One that was created that way has no row, so imports write none.
-- A pause of less than a week does not count, or hiding products by mistake would take the prior price from their sales.
CREATE TABLE stanchion_catalog_publications (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    published_at_us INTEGER,
    hidden_at_us INTEGER
) STRICT, WITHOUT ROWID;

CREATE TRIGGER stanchion_catalog_activated AFTER UPDATE OF status ON stanchion_catalog_products
WHEN new.status = 'active' AND old.status <> 'active'
BEGIN
    INSERT INTO stanchion_catalog_publications (id, published_at_us) VALUES (new.id, new.updated_at_us)
    ON CONFLICT (id) DO UPDATE SET published_at_us = new.updated_at_us
    WHERE hidden_at_us IS NULL OR hidden_at_us <= new.updated_at_us - 168 * 3600 * 1000000;
END;

CREATE TRIGGER stanchion_catalog_deactivated AFTER UPDATE OF status ON stanchion_catalog_products
WHEN old.status = 'active' AND new.status <> 'active'
BEGIN
    INSERT INTO stanchion_catalog_publications (id, hidden_at_us) VALUES (new.id, new.updated_at_us)
    ON CONFLICT (id) DO UPDATE SET hidden_at_us = new.updated_at_us;
END;

CREATE TRIGGER stanchion_catalog_enabled AFTER UPDATE OF enabled ON stanchion_catalog_variants
WHEN new.enabled AND NOT old.enabled
BEGIN
    INSERT INTO stanchion_catalog_publications (id, published_at_us) VALUES (new.id, new.updated_at_us)
    ON CONFLICT (id) DO UPDATE SET published_at_us = new.updated_at_us
    WHERE hidden_at_us IS NULL OR hidden_at_us <= new.updated_at_us - 168 * 3600 * 1000000;
END;

CREATE TRIGGER stanchion_catalog_disabled AFTER UPDATE OF enabled ON stanchion_catalog_variants
WHEN old.enabled AND NOT new.enabled
BEGIN
    INSERT INTO stanchion_catalog_publications (id, hidden_at_us) VALUES (new.id, new.updated_at_us)
    ON CONFLICT (id) DO UPDATE SET hidden_at_us = new.updated_at_us;
END;
