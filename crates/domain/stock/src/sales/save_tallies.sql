-- $1 is [[id, version, old tally, new tally]], and $3 has the same ids. Nothing is saved unless the
-- time zone still is $2.
UPDATE stanchion_stock.reservations AS r SET tally = c.value ->> 3, tallied_version = CAST(c.value ->> 1 AS bigint)
FROM jsonb_array_elements($1::text::jsonb) AS c
WHERE r.id = ANY (ARRAY[(c.value ->> 0)::uuid]) --? postgres
    AND r.id {in SELECT id FROM stanchion_stock.reservations WHERE id {in ids $3} FOR UPDATE SKIP LOCKED} --? postgres
WHERE r.id = unhex(c.value ->> 0, '-') --? !postgres
    AND coalesce(r.tally, '') = c.value ->> 2
    AND coalesce((SELECT time_zone FROM stanchion_stock.sales_settings WHERE id = 1), 'UTC') = $2
RETURNING id
