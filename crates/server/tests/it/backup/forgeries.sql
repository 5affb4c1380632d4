-- Each line changes a backup, and ends with the expected error.
CREATE TRIGGER t AFTER UPDATE ON stanchion_store_instance BEGIN UPDATE stanchion_catalog_products SET name = 'x'; END; -- trigger `t`
DROP TABLE stanchion_catalog_views; CREATE VIEW stanchion_catalog_views AS SELECT 1; -- the view
PRAGMA writable_schema = 1; INSERT INTO sqlite_schema VALUES ('table', 'v', 'v', 0, 'CREATE VIRTUAL TABLE v USING dbstat'); -- table `v`
PRAGMA ignore_check_constraints = 1; UPDATE stanchion_stock_stock SET on_hand = 1; -- CHECK constraint
DROP INDEX stanchion_catalog_variants_by_sku; UPDATE stanchion_catalog_variants SET sku = 'A'; -- UNIQUE constraint
ALTER TABLE stanchion_web_keys DROP COLUMN revoked_at_us; -- revoked_at_us` is missing
PRAGMA foreign_keys = 0; DELETE FROM stanchion_catalog_products; -- refers to a missing row
DELETE FROM stanchion_store_instance; -- `auth.secret`
INSERT INTO stanchion_store_objects (key) VALUES ('../OWNER'); -- invalid object key
UPDATE archived_objects SET hash = upper(hash) WHERE key LIKE 'o-%'; -- missing: o-
