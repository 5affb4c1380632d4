-- `ANY` and the order force the indexes. With `EXISTS` the planner can expect an early match, and read a whole table for an empty category.
SELECT c.name FROM stanchion_catalog.categories AS c
WHERE coalesce(
    (SELECT true FROM stanchion_catalog.products AS p
     WHERE p.category = ANY (ARRAY[c.name]) AND p.status = 'active' AND p.deleted_at IS NULL ORDER BY p.category LIMIT 1),
    (SELECT true FROM stanchion_catalog.collections AS m
     WHERE m.category = ANY (ARRAY[c.name]) AND m.status = 'active' ORDER BY m.category LIMIT 1))
