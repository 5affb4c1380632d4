-- Duration of the lease, and the latest time at which it was granted or renewed. Older servers set neither.
ALTER TABLE stanchion_jobs_jobs ADD COLUMN lease_us INTEGER;
ALTER TABLE stanchion_jobs_jobs ADD COLUMN renewed_at_us INTEGER;

CREATE INDEX stanchion_jobs_jobs_retrying ON stanchion_jobs_jobs (queue, priority, run_at_us)
    WHERE state = 'waiting' AND alone = 0 AND failures > 0;
-- The condition on the priority is always true. It reserves the index for counts, because other statements need another order.
CREATE INDEX stanchion_jobs_history_dead ON stanchion_jobs_history (queue, priority) WHERE state = 'dead' AND priority >= 0;
