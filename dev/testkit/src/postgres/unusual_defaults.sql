-- Defaults that an administrator may have chosen for other applications, and that must not change
-- what Stanchion does.
DO $$
DECLARE
    setting text;
BEGIN
    FOREACH setting IN ARRAY ARRAY[
        'default_transaction_isolation = "repeatable read"',
        'search_path = nowhere',
        'standard_conforming_strings = off',
        'array_nulls = off',
        'transform_null_equals = on',
        'DateStyle = SQL, DMY',
        'IntervalStyle = sql_standard',
        'TimeZone = "Pacific/Chatham"',
        'bytea_output = escape',
        'extra_float_digits = -15',
        'client_encoding = LATIN1',
        'client_min_messages = error'
    ] LOOP
        EXECUTE format('ALTER DATABASE %I SET %s', current_database(), setting);
    END LOOP;
END
$$
