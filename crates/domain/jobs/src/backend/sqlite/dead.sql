-- Finds a dead letter, and the job that has the unique key now.
SELECT h.id, h.kind, h.args, h.input, h.unique_key, (
    SELECT u.job FROM stanchion_jobs_uniques AS u WHERE u.key = h.unique_key AND u.job <> h.id
)
FROM stanchion_jobs_history AS h
WHERE h.id = ?1 AND h.state = 'dead'
