-- Gives quantities the version $2, unless they were saved after the version $3. $1 is a JSON array
-- with the variant id and the location of each.
INSERT INTO stanchion_catalog.saved_quantities AS saved (variant_id, location, version)
SELECT (value ->> 0)::uuid, value ->> 1, $2 FROM json_array_elements($1::text::json) --? postgres
SELECT unhex(value ->> 0, '-'), value ->> 1, $2 FROM json_each($1) WHERE true --? !postgres
ON CONFLICT (variant_id, location) DO UPDATE SET version = excluded.version WHERE saved.version <= $3
RETURNING 1
