-- Turns dead letters into cancelled jobs. They end now, so that their unique keys are remembered
-- for a whole retention time. Jobs are joined by `= ANY (ARRAY[…])`, and a subquery hides the
-- length of the array. Otherwise the planner may read the whole table.
WITH given AS MATERIALIZED (
    SELECT locked.*
    FROM unnest((SELECT $1::uuid[])) AS g (id)
    CROSS JOIN LATERAL (
        SELECT h.id, h.state FROM stanchion_jobs.history AS h WHERE h.id = ANY (ARRAY[g.id]) FOR UPDATE SKIP LOCKED
    ) AS locked
), discarded AS (
    UPDATE stanchion_jobs.history AS h SET state = 'cancelled', finished_at = clock_timestamp()
    FROM given AS g
    WHERE h.id = ANY (ARRAY[g.id]) AND g.state = 'dead'
    RETURNING h.id, h.unique_key, h.unique_scope, h.attempt, h.queue, h.producer, h.notify
), freed AS (
    DELETE FROM stanchion_jobs.uniques AS u USING discarded AS d
    WHERE d.unique_scope < $2 AND u.key = ANY (ARRAY[d.unique_key::bytea]) AND u.job IS NOT DISTINCT FROM d.id
), announced AS MATERIALIZED (
    SELECT count(stanchion_jobs.announce(id, 'cancelled', attempt, queue, producer, notify)) FROM discarded
)
SELECT id FROM discarded CROSS JOIN announced
