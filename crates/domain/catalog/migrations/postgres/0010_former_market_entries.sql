-- The entries of a variant's `markets` that edits have replaced. `entry` is NULL if the variant had none for that market. Like the
-- former prices, they outlive their variant.
CREATE TABLE stanchion_catalog.former_market_entries (
    variant_id uuid NOT NULL,
    replaced_at timestamptz NOT NULL,
    market text COLLATE "C" NOT NULL,
    entry text,
    PRIMARY KEY (variant_id, replaced_at, market)
);

-- Only a manual update can repeat a time. Damaged JSON is skipped, or it would fail the write that repairs it.
CREATE FUNCTION stanchion_catalog.remember_market_entries() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF json_typeof(old.markets) <> 'object' OR json_typeof(new.markets) <> 'object' THEN
        RETURN NULL;
    END IF;
    INSERT INTO stanchion_catalog.former_market_entries (variant_id, replaced_at, market, entry)
    SELECT old.id, new.updated_at, key, former.value
    FROM json_each_text(old.markets) AS former FULL JOIN json_each_text(new.markets) AS present USING (key)
    WHERE former.value IS DISTINCT FROM present.value
    ON CONFLICT DO NOTHING;
    RETURN NULL;
END
$$;

CREATE TRIGGER markets_changed AFTER UPDATE OF markets ON stanchion_catalog.variants
    FOR EACH ROW WHEN (old.markets::text IS DISTINCT FROM new.markets::text)
    EXECUTE FUNCTION stanchion_catalog.remember_market_entries();
