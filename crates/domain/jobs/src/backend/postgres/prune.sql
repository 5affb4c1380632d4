WITH pruned AS (
    DELETE FROM stanchion_jobs.history
    WHERE id = ANY (ARRAY(
        SELECT id FROM stanchion_jobs.history
        WHERE state = $1 AND finished_at < statement_timestamp() - $2 * interval '1 microsecond'
            -- Each partial index needs its condition as a literal.
            AND state = 'completed' --? done
            AND state <> 'completed' --? !done
        ORDER BY finished_at
        LIMIT $3
        FOR UPDATE SKIP LOCKED
    ))
    RETURNING id, unique_key
), freed AS (
    DELETE FROM stanchion_jobs.uniques AS u USING pruned AS p WHERE u.key = ANY (ARRAY[p.unique_key::bytea]) AND u.job IS NOT DISTINCT FROM p.id
)
SELECT count(*) FROM pruned
