-- Creates a product in one statement, with an entry in a change feed and a stored response.
WITH made AS (
    INSERT INTO plain.products
        (id, sku, name, name_key, description, category, regular_price, price_amount, currency, attributes, status, version, created_at,
        updated_at)
    VALUES (gen_random_uuid(), gen_random_uuid()::text, 'New lamp', 'new lamp', '', 'Lamps', 4900, 4900, 'EUR', '{}', 'active', 1, now(), now())
    RETURNING id
), announced AS (
    INSERT INTO plain.feed (key) SELECT id::text FROM made
)
INSERT INTO plain.requests VALUES (gen_random_uuid(), repeat('x', 400), now() + interval '1 day');
