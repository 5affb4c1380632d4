-- A key must not get its own bucket from one server while another one creates the overflow bucket
-- and debits the key there. Missing rows cannot be locked, so the creation of an overflow bucket
-- excludes all other creations. The next statement sees their rows.
SELECT CASE WHEN $1 THEN pg_advisory_xact_lock(hashtext('stanchion_limiter.buckets'), 0)
    ELSE pg_advisory_xact_lock_shared(hashtext('stanchion_limiter.buckets'), 0) END
