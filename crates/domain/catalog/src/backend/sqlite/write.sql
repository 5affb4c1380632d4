-- Creates a product, or replaces the one with its id.
INSERT INTO stanchion_catalog_products (id, version, created_at_us, updated_at_us, {columns})
VALUES (?1, 1, ?2, ?2, {parameters})
ON CONFLICT (id) DO UPDATE
SET ({columns}) = ({parameters}), version = version + 1, updated_at_us = max(?2, updated_at_us + 1)
