CREATE TABLE categories AS SELECT id, 'Category ' || id AS name FROM generate_series(0, 100) AS id;
CREATE TABLE products AS
SELECT id, CASE WHEN id <= 5000 THEN 1 + id % 100 ELSE 0 END AS category, 'Product ' || id AS name, 100 + id % 900 AS price
FROM generate_series(1, 305000) AS id;
ALTER TABLE products ADD PRIMARY KEY (id);
CREATE INDEX ON products (category);
ANALYZE categories, products;
