SELECT count(*) FROM (
    SELECT FROM stanchion_catalog.categories WHERE name = ANY (:names::text[])
    FOR KEY SHARE --? lock
) AS known
