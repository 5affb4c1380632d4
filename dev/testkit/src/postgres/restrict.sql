-- Like a managed service: the role `shop` owns the database, and cannot use administrative
-- functions or statistics.
DO $$
DECLARE
    signature regprocedure;
BEGIN
    CREATE ROLE shop LOGIN;
    EXECUTE format('ALTER DATABASE %I OWNER TO shop', current_database());
    FOR signature IN
        SELECT oid FROM pg_proc
        WHERE proname ~ '^pg_(control_|current_wal_|last_wal_|walfile_|stat_|ls_|read_|terminate_|cancel_|blocking_|lock_status)'
    LOOP
        EXECUTE format('REVOKE ALL ON FUNCTION %s FROM PUBLIC', signature);
    END LOOP;
END
$$
