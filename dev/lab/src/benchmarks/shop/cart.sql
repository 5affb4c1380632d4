-- Reserves three SKUs in one statement, with their movements and an idempotency key. It does not
-- look at the products.
\set first random(1, 6666)
\set second random(6667, 13333)
\set third random(13334, 20000)
WITH taken AS (
    UPDATE plain.stock SET reserved = reserved + 1, version = version + 1
    WHERE sku IN ('S-' || :first::int, 'S-' || :second::int, 'S-' || :third::int) RETURNING sku, version
), made AS (
    INSERT INTO plain.reservations (lines, expires_at)
    SELECT jsonb_agg(jsonb_build_object('sku', sku, 'quantity', 1)), now() + interval '15 minutes' FROM taken RETURNING id
), moved AS (
    INSERT INTO plain.movements SELECT sku, version, 1, id, now() FROM taken, made
)
INSERT INTO plain.requests SELECT gen_random_uuid(), id::text, now() + interval '1 day' FROM made
RETURNING outcome AS id \gset
