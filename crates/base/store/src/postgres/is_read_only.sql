-- The setting is also on for a standby.
SELECT current_setting('transaction_read_only')::boolean
