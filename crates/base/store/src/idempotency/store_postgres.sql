-- Stores new keys with their responses. The order prevents deadlocks between two batches.
INSERT INTO stanchion_store.idempotency (caller, route, key, fingerprint, status, headers, body, expires_at)
SELECT *, now() + ${keep_us} * interval '1 microsecond'
FROM unnest(
    ${callers}::text[], ${routes}::text[], ${keys}::text[], ${fingerprints}::bytea[],
    ${statuses}::integer[], ${headers}::text[], ${bodies}::bytea[]
)
WHERE (SELECT set_config('lock_timeout', '100ms', true)) IS NOT NULL
ORDER BY 1, 2, 3
