-- Locks the buckets that exist, in the order of their ids. The clock is read after each lock,
-- because a writer that held one may have stored a later moment. The timeouts are set in the same
-- statement, which costs less than one of their own. A server that stops within the transaction
-- keeps the locks until the second timeout.
WITH locked AS MATERIALIZED (
    SELECT id, state FROM stanchion_limiter.buckets
    WHERE id = ANY ($1) AND (
        SELECT set_config('lock_timeout', '250ms', true) || set_config('idle_in_transaction_session_timeout', '1s', true)
    ) IS NOT NULL
    ORDER BY id FOR UPDATE
)
SELECT locked.id, locked.state, clock_timestamp() AS now FROM (VALUES (1)) AS one LEFT JOIN locked ON true
