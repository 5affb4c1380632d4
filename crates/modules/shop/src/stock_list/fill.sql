-- A catalog for the tests of query plans.
INSERT INTO stanchion_catalog.products
    (id, sku, name, name_key, description, category, regular_price, currency, attributes, status, version, created_at, updated_at, barcode)
SELECT ('00000000-0000-7000-8000-' || lpad(n::text, 12, '0'))::uuid, 'S-' || n, 'Lamp', 'lamp', repeat('x', 800), 'lamps', 100, 'EUR', '{}',
    'active', 1, now(), now(), lpad(n::text, 8, '0')
FROM generate_series(1, 20000) AS n;
INSERT INTO stanchion_stock.stock SELECT sku, 100, 0, 1, 0, now() FROM stanchion_catalog.products;
UPDATE stanchion_stock.stock SET on_hand = 0, components = '[{"sku": "S-1", "quantity": 2}]' WHERE sku LIKE '%77';
