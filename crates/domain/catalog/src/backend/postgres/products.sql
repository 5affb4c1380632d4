SELECT
    {product}
FROM stanchion_catalog.products AS p
WHERE p.id = ANY (:ids::uuid[]) AND p.deleted_at IS NULL
FOR UPDATE OF p --? lock
