-- $1 is the lock timeout in milliseconds, and $2 whether the settings end with the transaction.
SELECT pg_backend_pid(),
    set_config('lock_timeout', $1, $2),
    -- Unlike a request, a step may have to read a whole table.
    set_config('statement_timeout', '0', $2),
    (SELECT set_config('transaction_timeout', '0', $2) WHERE current_setting('transaction_timeout', true) IS NOT NULL),
    set_config('enable_seqscan', 'on', $2),
    set_config('application_name', 'stanchion migrate', $2)
