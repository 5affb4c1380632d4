UPDATE stanchion_catalog.images AS i SET position = new.position, alt = new.alt
FROM unnest($2::uuid[], $3::bigint[], $4::text[]) AS new (id, position, alt)
WHERE i.product_id = $1 AND i.id = new.id
