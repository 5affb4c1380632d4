-- The time for which a product or a variant was public before its last pause of a week or more. Shoppers could pay the prices of that
-- time, so they count for a partial prior price. Without `former_hidden_at` no such time is known, and without `former_published_at` it
-- began with the creation.
ALTER TABLE stanchion_catalog_publications ADD COLUMN former_published_at_us INTEGER;
ALTER TABLE stanchion_catalog_publications ADD COLUMN former_hidden_at_us INTEGER;

DROP TRIGGER stanchion_catalog_activated;
CREATE TRIGGER stanchion_catalog_activated AFTER UPDATE OF status ON stanchion_catalog_products
WHEN new.status = 'active' AND old.status <> 'active'
BEGIN
    INSERT INTO stanchion_catalog_publications (id, published_at_us) VALUES (new.id, new.updated_at_us)
    ON CONFLICT (id) DO UPDATE
    SET published_at_us = new.updated_at_us, former_published_at_us = published_at_us, former_hidden_at_us = hidden_at_us
    WHERE hidden_at_us IS NULL OR hidden_at_us <= new.updated_at_us - 168 * 3600 * 1000000;
END;

DROP TRIGGER stanchion_catalog_enabled;
CREATE TRIGGER stanchion_catalog_enabled AFTER UPDATE OF enabled ON stanchion_catalog_variants
WHEN new.enabled AND NOT old.enabled
BEGIN
    INSERT INTO stanchion_catalog_publications (id, published_at_us) VALUES (new.id, new.updated_at_us)
    ON CONFLICT (id) DO UPDATE
    SET published_at_us = new.updated_at_us, former_published_at_us = published_at_us, former_hidden_at_us = hidden_at_us
    WHERE hidden_at_us IS NULL OR hidden_at_us <= new.updated_at_us - 168 * 3600 * 1000000;
END;
