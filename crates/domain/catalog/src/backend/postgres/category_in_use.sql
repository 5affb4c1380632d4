-- `ANY` and the order force the indexes, as in `active_categories.sql`.
SELECT coalesce(
    (SELECT true FROM stanchion_catalog.products WHERE category = ANY (ARRAY[$1::text]) AND deleted_at IS NULL ORDER BY category LIMIT 1),
    (SELECT true FROM stanchion_catalog.collections WHERE category = ANY (ARRAY[$1::text]) ORDER BY category LIMIT 1),
    EXISTS (SELECT FROM stanchion_catalog.categories WHERE parent = $1))
