-- `terms_version` names the rules and the language of the search terms. It is valid while `indexed_version` equals `version`, because
-- servers of older releases write their own terms without these columns.
ALTER TABLE stanchion_catalog_products ADD COLUMN terms_version INTEGER NOT NULL DEFAULT 0;
ALTER TABLE stanchion_catalog_products ADD COLUMN indexed_version INTEGER NOT NULL DEFAULT 0;
