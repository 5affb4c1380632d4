-- The order selects the index by product. While the table is empty, PostgreSQL would find reading
-- all of the primary key just as cheap.
DELETE FROM stanchion_catalog.memberships
WHERE ctid {in SELECT ctid FROM stanchion_catalog.memberships WHERE product_id {in ids $1} ORDER BY product_id} --? postgres
WHERE product_id {in ids $1} --? !postgres
