-- Deletes old counts. Those of a skipped product stay, so that the next recalculation finds it.
DELETE FROM stanchion_catalog.views AS v
USING unnest($1::uuid[], $2::bigint[]) AS given (id, popularity), stanchion_catalog.products AS p
WHERE v.product_id = given.id AND v.day < $3 AND p.id = given.id
    AND (p.popularity = given.popularity OR p.deleted_at IS NOT NULL)
