-- Stores a new key with its response. An expired key is replaced.
INSERT INTO stanchion_store_idempotency AS i (caller, route, key, fingerprint, status, headers, body, expires_at_us)
VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8)
ON CONFLICT (caller, route, key) DO UPDATE
SET (fingerprint, status, headers, body, expires_at_us)
    = (excluded.fingerprint, excluded.status, excluded.headers, excluded.body, excluded.expires_at_us)
WHERE i.expires_at_us <= ?9
