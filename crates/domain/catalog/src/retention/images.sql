-- Gives up the images of up to $2 products that were deleted more than $1 ago.
UPDATE stanchion_catalog.images SET state = 'orphaned'
WHERE product_id {in SELECT p.id FROM stanchion_catalog.products AS p
    WHERE p.deleted_at < now() - $1::interval
        AND (SELECT count(*) FROM stanchion_catalog.images AS i WHERE i.product_id = p.id AND i.state <> 'orphaned') > 0
    ORDER BY p.deleted_at LIMIT $2
    FOR UPDATE SKIP LOCKED
}
RETURNING id
