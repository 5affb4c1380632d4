-- JSON object with the lists `all`, `any` and `none`; NULL for a category without a rule.
ALTER TABLE stanchion_catalog_categories ADD COLUMN rule TEXT;
