-- On PostgreSQL, now() would be the time before the wait for earlier changes.
INSERT INTO stanchion_limiter.overrides (name, key, tokens, period_us, burst, updated_at)
VALUES ($1, $2, $3, $4, $5, clock_timestamp())
ON CONFLICT (name, key) DO UPDATE SET
    tokens = excluded.tokens, period_us = excluded.period_us, burst = excluded.burst, updated_at = excluded.updated_at
RETURNING key
