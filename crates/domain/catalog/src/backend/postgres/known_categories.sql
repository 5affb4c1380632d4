SELECT count(*) FROM (
    SELECT FROM stanchion_catalog.categories WHERE name = ANY ((SELECT :names::text[])::text[])
    FOR KEY SHARE --? lock
) AS known
