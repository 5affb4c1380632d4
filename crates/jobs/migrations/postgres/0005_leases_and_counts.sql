-- Duration of the lease, and the latest time at which it was granted or renewed. Older servers set neither.
ALTER TABLE stanchion_jobs.jobs ADD COLUMN lease_us bigint, ADD COLUMN renewed_at timestamptz;

CREATE INDEX jobs_retrying ON stanchion_jobs.jobs (queue, priority, run_at) WHERE state = 'waiting' AND NOT alone AND failures > 0;
-- The condition on the priority is always true. It reserves the index for counts, because other statements need another order.
CREATE INDEX history_dead ON stanchion_jobs.history (queue, priority) WHERE state = 'dead' AND priority >= 0;

-- Start of a job's wait. A job that returns to the queue keeps its `run_at`, but has not waited while it ran.
CREATE FUNCTION stanchion_jobs.waiting_since(run_at timestamptz, attempts jsonb) RETURNS timestamptz LANGUAGE sql STABLE AS $$
    SELECT greatest(run_at, (attempts -> -1 ->> 'ended_at')::timestamptz)
$$;
