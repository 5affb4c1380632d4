SELECT id, queue, kind, state, input, failures, concurrency_key,
    reason FROM stanchion_jobs.history WHERE state = 'dead' --? dead
    NULL::text FROM stanchion_jobs.jobs WHERE true --? !dead
    AND id = ANY (:ids::uuid[]) --? ids
    AND id > :after --? !ids
ORDER BY id
LIMIT :limit --? !ids
