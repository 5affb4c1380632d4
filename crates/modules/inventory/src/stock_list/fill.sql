-- A catalog for the tests of query plans. Each product has one variant, with the same id.
INSERT INTO stanchion_catalog.products (id, slug, name, name_key, description, status, listing, version, created_at, updated_at, edited_at)
SELECT ('00000000-0000-7000-8000-' || lpad(n::text, 12, '0'))::uuid, n::text, 'Lamp', 'lamp', repeat('x', 800), 'active', 'active', 1,
    now(), now(), now()
FROM generate_series(1, 20000) AS n;
INSERT INTO stanchion_catalog.variants (id, product_id, sku, barcode, description, regular_price, currency, version, created_at, updated_at)
SELECT id, id, 'S-' || slug, lpad(slug, 8, '0'), description, 100, 'EUR', 1, now(), now() FROM stanchion_catalog.products;
INSERT INTO stanchion_stock.stock SELECT sku, 100, 0, 1, 0, now() FROM stanchion_catalog.variants;
UPDATE stanchion_stock.stock SET on_hand = 0, components = '[{"sku": "S-1", "quantity": 2}]' WHERE sku LIKE '%77';
