-- Creates a product, or replaces the one with its id. An upsert would be slower, because SQLite then copies each page that it changes
-- to a statement journal.
INSERT INTO stanchion_catalog_products (id, version, created_at_us, updated_at_us, currency, {columns}) --? create
VALUES (?1, 1, ?2, ?2, (SELECT currency FROM stanchion_catalog_shop WHERE id = 1), {parameters}) --? create
UPDATE stanchion_catalog_products --? replace
SET ({columns}) = ({parameters}), version = version + 1, updated_at_us = max(?2, updated_at_us + 1) --? replace
WHERE id = ?1 --? replace
