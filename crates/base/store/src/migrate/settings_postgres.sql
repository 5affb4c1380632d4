-- Settings of the migration's transaction. $1 is the lock timeout in milliseconds.
SELECT pg_backend_pid(), set_config('lock_timeout', $1, true), set_config('application_name', 'stanchion migrate', true)
