-- Writes items of the run $1. $2 is a JSON array with the product id, `is_refused` and the skips of
-- each. The last two can be missing.
INSERT INTO stanchion_catalog.run_items (action_id, product_id, is_refused, skips)
SELECT $1, (value ->> 0)::uuid, coalesce((value ->> 1)::boolean, false), value ->> 2 FROM json_array_elements($2::text::json) --? postgres
-- Without a WHERE clause, SQLite would read ON as part of a join.
SELECT $1, unhex(value ->> 0, '-'), coalesce(value ->> 1, 0), value ->> 2 FROM json_each($2) WHERE true --? !postgres
ON CONFLICT (action_id, product_id) DO UPDATE SET is_refused = excluded.is_refused, skips = excluded.skips
