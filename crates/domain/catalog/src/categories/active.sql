-- `ANY` and the order force the index. With `EXISTS`, PostgreSQL can expect an early match, and
-- read the whole table for an empty category.
SELECT c.key FROM stanchion_catalog.categories AS c
WHERE (
    SELECT true FROM stanchion_catalog.memberships AS m
    WHERE m.category = ANY (ARRAY[c.key]) --? postgres
    WHERE m.category = c.key --? !postgres
        AND m.listing = 'active'
    ORDER BY m.category LIMIT 1)
