-- `ANY` and the order force the index, as in `active.sql`.
SELECT coalesce(
    (SELECT true FROM stanchion_catalog.memberships
     WHERE category = ANY (ARRAY[$1::text]) --? postgres
     WHERE category = $1 --? !postgres
     ORDER BY category LIMIT 1),
    EXISTS (SELECT 1 FROM stanchion_catalog.categories WHERE parent = $1)) AS is_used
