-- Creates a product and its variant in one statement, with an entry in a change feed and a stored
-- response.
WITH made AS (
    INSERT INTO plain.products (id, slug, name, name_key, categories, status, listing, version, created_at, updated_at, edited_at)
    VALUES (gen_random_uuid(), gen_random_uuid()::text, 'New lamp', 'new lamp', '["Lamps"]', 'active', 'active', 1, now(), now(), now())
    RETURNING id
), variant AS (
    INSERT INTO plain.variants (id, product_id, sku, regular_price, price_amount, currency, version, created_at, updated_at)
    SELECT gen_random_uuid(), id, id::text, 4900, 4900, 'EUR', 1, now(), now() FROM made
), announced AS (
    INSERT INTO plain.feed (key) SELECT id::text FROM made
)
INSERT INTO plain.requests VALUES (gen_random_uuid(), repeat('x', 400), now() + interval '1 day');
