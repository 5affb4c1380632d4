-- Runs `enqueue.sql` for the jobs that have no unique key, or can take theirs. Of two jobs in one
-- call, the first takes the key. Keys are locked in their order.
-- If $24 is true, the jobs are spares, which take a key that only their transaction uses.
WITH taken AS (
    INSERT INTO stanchion_jobs.uniques (key, job)
    SELECT DISTINCT ON (unique_key)
        CASE WHEN $24::boolean THEN stanchion_jobs.spare_key(unique_key) ELSE unique_key END, id
    FROM unnest($1::uuid[], $16::bytea[]) WITH ORDINALITY AS k (id, unique_key, n)
    WHERE unique_key IS NOT NULL
        AND (SELECT set_config('lock_timeout', '50ms', true)) IS NOT NULL --? brief
    ORDER BY unique_key, n
    ON CONFLICT (key) DO NOTHING
    RETURNING job
)
{enqueue}
WHERE unique_key IS NULL OR id IN (SELECT job FROM taken)
RETURNING id
