-- The time for which a product or a variant was public before its last pause of a week or more. Shoppers could pay the prices of that
-- time, so they count for a partial prior price. Without `former_hidden_at` no such time is known, and without `former_published_at` it
-- began with the creation.
ALTER TABLE stanchion_catalog.publications ADD COLUMN former_published_at timestamptz, ADD COLUMN former_hidden_at timestamptz;

CREATE OR REPLACE FUNCTION stanchion_catalog.remember_publication() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO stanchion_catalog.publications AS p (id, published_at) VALUES (new.id, new.updated_at)
    ON CONFLICT (id) DO UPDATE SET published_at = new.updated_at, former_published_at = p.published_at, former_hidden_at = p.hidden_at
    WHERE p.hidden_at IS NULL OR p.hidden_at <= new.updated_at - interval '168 hours';
    RETURN NULL;
END
$$;
