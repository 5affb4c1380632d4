-- Removes up to $2 products that were deleted more than $1 ago. A product waits until its images
-- have released their files.
DELETE FROM stanchion_catalog.products
WHERE id {in SELECT p.id FROM stanchion_catalog.products AS p
    WHERE p.deleted_at < now() - $1::interval
        -- With NOT EXISTS, PostgreSQL could choose a join that reads all images.
        AND (SELECT count(*) FROM stanchion_catalog.images AS i WHERE i.product_id = p.id) = 0
    ORDER BY p.deleted_at LIMIT $2
    FOR UPDATE SKIP LOCKED
}
RETURNING id
