-- Follows cart.sql: confirms its reservation, and then fulfills it. Each step is one transaction
-- that changes the reservation and its three stock rows, and writes their movements and an
-- idempotency key. pgbench fails if a step returns no row. The conditions avoid `state`, so that
-- the planner cannot prefer a partial index to the primary key.
WITH changed AS (
    UPDATE plain.reservations SET state = 'confirmed', confirmed_at = now()
    WHERE id = :id::bigint AND confirmed_at IS NULL AND settled_at IS NULL AND expires_at > now() RETURNING id, lines
), counted AS (
    UPDATE plain.stock SET confirmed = confirmed + 1, version = version + 1
    WHERE sku = ANY (ARRAY(SELECT jsonb_array_elements(lines) ->> 'sku' FROM changed)) RETURNING sku, version
), moved AS (
    INSERT INTO plain.movements SELECT sku, version, 1, id, now(), 'confirmed' FROM counted, changed
)
INSERT INTO plain.requests SELECT gen_random_uuid(), id::text, now() + interval '1 day' FROM changed
WHERE (SELECT count(*) FROM counted) = 3
RETURNING outcome AS id \gset

WITH changed AS (
    UPDATE plain.reservations SET state = 'fulfilled', settled_at = now()
    WHERE id = :id::bigint AND confirmed_at IS NOT NULL AND settled_at IS NULL RETURNING id, lines
), counted AS (
    UPDATE plain.stock SET on_hand = on_hand - 1, reserved = reserved - 1, confirmed = confirmed - 1, version = version + 1
    WHERE sku = ANY (ARRAY(SELECT jsonb_array_elements(lines) ->> 'sku' FROM changed)) RETURNING sku, version
), moved AS (
    INSERT INTO plain.movements SELECT sku, version, -1, id, now(), 'fulfilled' FROM counted, changed
)
INSERT INTO plain.requests SELECT gen_random_uuid(), id::text, now() + interval '1 day' FROM changed
WHERE (SELECT count(*) FROM counted) = 3
RETURNING outcome AS id \gset
