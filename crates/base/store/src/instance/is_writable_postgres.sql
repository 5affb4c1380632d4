-- The setting is also on for a standby. The table is missing before the first migration.
SELECT
    NOT current_setting('transaction_read_only')::boolean
    AND coalesce(has_table_privilege(to_regclass('stanchion_store.instance'), 'INSERT'), true)
