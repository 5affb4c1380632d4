-- NULL for the steps of a cart, for the server's own movements, and for those that release 0.1 writes.
ALTER TABLE stanchion_stock.stock_movements ADD COLUMN author_id text, ADD COLUMN author_name text;
