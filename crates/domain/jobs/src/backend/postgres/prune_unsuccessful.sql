-- The state implies `<> 'completed'`, but the partial index needs that condition as a literal.
WITH pruned AS (
    DELETE FROM stanchion_jobs.history
    WHERE id = ANY (ARRAY(
        SELECT id FROM stanchion_jobs.history
        WHERE state = $3 AND state <> 'completed'
            AND finished_at < statement_timestamp() - $1 * interval '1 microsecond'
        ORDER BY finished_at
        LIMIT $2
        FOR UPDATE SKIP LOCKED
    ))
    RETURNING id, unique_key, state
), freed AS (
    DELETE FROM stanchion_jobs.uniques AS u USING pruned AS p WHERE u.key = ANY (ARRAY[p.unique_key::bytea]) AND u.job IS NOT DISTINCT FROM p.id
), announced AS MATERIALIZED (
    -- Only the jobs that wait for an expired dead letter are told.
    SELECT count(stanchion_jobs.announce(id, NULL, NULL, NULL, NULL, false)) FROM pruned WHERE state = 'dead'
)
SELECT (SELECT count(*) FROM pruned) FROM announced
