-- Gives locked products their next revision. The time rises with the version, even if the clock
-- goes back.
UPDATE stanchion_catalog.products SET version = version + 1,
    slug = NULL, listing = 'deleted', deleted_at = now(), --? delete
    updated_at = greatest(clock_timestamp(), updated_at + interval '1 microsecond')
WHERE id {in ids $1}
RETURNING id, coalesce(slug, '') AS slug, listing = 'active' AS is_public, version, updated_at
