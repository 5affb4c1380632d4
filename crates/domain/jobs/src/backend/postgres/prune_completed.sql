-- A job that is no longer stored would cancel those that still wait for it.
WITH pruned AS (
    DELETE FROM stanchion_jobs.history
    WHERE id = ANY (ARRAY(
        SELECT id FROM stanchion_jobs.history
        WHERE state = 'completed' AND finished_at < statement_timestamp() - $1 * interval '1 microsecond'
            AND (SELECT true FROM stanchion_jobs.dependencies AS d WHERE d.awaited = history.id LIMIT 1) IS NULL
        ORDER BY finished_at
        LIMIT $2
        FOR UPDATE SKIP LOCKED
    ))
    RETURNING id, unique_key
), freed AS (
    DELETE FROM stanchion_jobs.uniques AS u USING pruned AS p WHERE u.key = ANY (ARRAY[p.unique_key::bytea]) AND u.job IS NOT DISTINCT FROM p.id
)
SELECT count(*) FROM pruned
