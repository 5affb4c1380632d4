-- Without a WHERE clause, SQLite would read ON as part of a join.
INSERT INTO stanchion_catalog_image_lists (product_id, list)
SELECT unhex(value ->> 'product', '-'), value -> 'listed' FROM json_each(?1) WHERE true
ON CONFLICT (product_id) DO UPDATE SET list = excluded.list
