-- A table with a reference to a missing row. Movements have no foreign keys in PostgreSQL;
-- `stanchion audit` checks them.
SELECT "table" FROM pragma_foreign_key_check WHERE "table" <> 'stanchion_stock_stock_movements' LIMIT 1
