-- Why the server has canceled the run by itself. NULL if a caller has.
ALTER TABLE stanchion_catalog_runs ADD COLUMN cancel_reason TEXT;
