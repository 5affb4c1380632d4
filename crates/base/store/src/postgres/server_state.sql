SELECT
    -- The setting is also on for a standby.
    current_setting('transaction_read_only')::boolean AS is_read_only,
    current_setting('synchronous_standby_names') <> '' AS has_synchronous_standby,
    (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint AS started_at_us
