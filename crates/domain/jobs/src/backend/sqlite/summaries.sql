SELECT id, queue, kind, state, input, failures, concurrency_key,
    reason FROM stanchion_jobs_history WHERE state = 'dead' AND state <> 'completed' --? dead
    NULL FROM stanchion_jobs_jobs WHERE true --? !dead
    AND id = ?1 --? ids
    AND id > ?1 --? !ids
ORDER BY id
LIMIT ?2
