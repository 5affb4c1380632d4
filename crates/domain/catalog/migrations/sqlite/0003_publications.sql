-- When a product last became active, or a variant enabled. One that was created that way has no row, so imports write none.
CREATE TABLE stanchion_catalog_publications (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    published_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TRIGGER stanchion_catalog_activated AFTER UPDATE OF status ON stanchion_catalog_products
WHEN new.status = 'active' AND old.status <> 'active'
BEGIN
    INSERT INTO stanchion_catalog_publications (id, published_at_us)
    VALUES (new.id, new.updated_at_us) ON CONFLICT (id) DO UPDATE SET published_at_us = new.updated_at_us;
END;

CREATE TRIGGER stanchion_catalog_enabled AFTER UPDATE OF enabled ON stanchion_catalog_variants
WHEN new.enabled AND NOT old.enabled
BEGIN
    INSERT INTO stanchion_catalog_publications (id, published_at_us)
    VALUES (new.id, new.updated_at_us) ON CONFLICT (id) DO UPDATE SET published_at_us = new.updated_at_us;
END;
