SET LOCAL statement_timeout = 0;
SET LOCAL enable_seqscan = on;
-- Only PostgreSQL 17 and newer have this setting.
SELECT set_config('transaction_timeout', '0', true) WHERE current_setting('transaction_timeout', true) IS NOT NULL
