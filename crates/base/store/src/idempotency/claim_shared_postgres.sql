-- Like the claim of an ordinary key. A shared key has no response to wait for, so it is complete at
-- once.
INSERT INTO stanchion_store.idempotency AS i (caller, route, key, fingerprint, expires_at, status, headers, body)
VALUES ($1, $2, $3, $4, now() + $5 * interval '1 microsecond', 200, '{}', '')
ON CONFLICT (caller, route, key) DO UPDATE
SET fingerprint = excluded.fingerprint, expires_at = excluded.expires_at
WHERE i.expires_at <= now()
