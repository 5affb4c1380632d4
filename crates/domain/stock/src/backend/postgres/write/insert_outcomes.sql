-- An expired idempotency key may be used again. The order keeps two batches with the same keys from
-- deadlocking.
INSERT INTO stanchion_stock.requests AS r (caller, route, key, fingerprint, outcome, expires_at)
SELECT c.*, $6::timestamptz
FROM unnest($1::text[], $2::text[], $3::text[], $4::bytea[], $5::text[]) AS c (caller, route, key, fingerprint, outcome)
ORDER BY c.caller, c.route, c.key
ON CONFLICT (caller, route, key) DO UPDATE
SET fingerprint = excluded.fingerprint, outcome = excluded.outcome, expires_at = excluded.expires_at
WHERE r.expires_at <= $7
