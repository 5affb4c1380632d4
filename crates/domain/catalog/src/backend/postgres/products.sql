-- `deleted_at IS NULL` would allow a plan, made while the table is empty, that reads a whole index of undeleted products.
SELECT
    {product}
FROM stanchion_catalog.products AS p
WHERE p.id = ANY ((SELECT :ids::uuid[])::uuid[]) AND num_nulls(p.deleted_at) = 1
FOR UPDATE OF p --? lock
