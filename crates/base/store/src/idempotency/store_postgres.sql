-- Stores new keys with their responses. An expired key is replaced. The order prevents deadlocks
-- between two batches.
INSERT INTO stanchion_store.idempotency AS i (caller, route, key, fingerprint, status, headers, body, expires_at)
SELECT *, now() + $8 * interval '1 microsecond'
FROM unnest($1::text[], $2::text[], $3::text[], $4::bytea[], $5::integer[], $6::text[], $7::bytea[])
ORDER BY 1, 2, 3
ON CONFLICT (caller, route, key) DO UPDATE
SET (fingerprint, status, headers, body, expires_at)
    = (excluded.fingerprint, excluded.status, excluded.headers, excluded.body, excluded.expires_at)
WHERE i.expires_at <= now()
