-- Locks dead letters, the oldest first. `owner` is the job that has the unique key now.
SELECT h.id, h.kind, h.args, h.input, h.unique_key, (
    SELECT u.job FROM stanchion_jobs.uniques AS u WHERE u.key = h.unique_key AND u.job <> h.id
) AS owner
FROM stanchion_jobs.history AS h
WHERE h.state = 'dead' AND h.id = ANY ($1::uuid[])
ORDER BY h.id
FOR UPDATE OF h SKIP LOCKED
