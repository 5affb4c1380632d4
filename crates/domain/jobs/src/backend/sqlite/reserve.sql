-- Reserves a worker for a suspect, unless it has reserved another.
-- The reservation ends when the oldest job of the worker has run for one lease (at most 10 seconds)
-- or an eighth of the suspect's wait, whichever is longer. A long job thus stops no worker, and the
-- suspect outwaits jobs of any length. Unless renewed, it ends in a minute.
UPDATE stanchion_jobs_jobs
SET reserved_worker = ?2, reserved_until_us = min(
    ?3 + 60000000,
    (SELECT coalesce(min(h.started_at_us), ?3) FROM stanchion_jobs_jobs AS h WHERE h.state = 'running' AND h.worker = ?2) + max(
        min(?4, 10000000),
        (?3 - max(run_at_us, coalesce(CAST(unixepoch(attempts ->> '$[#-1].ended_at', 'subsec') * 1000000 AS INTEGER), 0))) / 8
    )
)
WHERE id = ?1 AND coalesce(reserved_worker = ?2 OR reserved_until_us <= ?3, 1)
