-- Duration of the lease, and the latest time at which it was granted or renewed. Older servers set neither.
ALTER TABLE stanchion_jobs.jobs ADD COLUMN lease_us bigint, ADD COLUMN renewed_at timestamptz;

CREATE INDEX jobs_retrying ON stanchion_jobs.jobs (queue, priority, run_at) WHERE state = 'waiting' AND NOT alone AND failures > 0;
-- The condition on the priority is always true. It reserves the index for counts, because other statements need another order.
CREATE INDEX history_dead ON stanchion_jobs.history (queue, priority) WHERE state = 'dead' AND priority >= 0;

-- Start of a job's wait. A job that returns to the queue keeps its `run_at`, but has not waited while it ran.
CREATE FUNCTION stanchion_jobs.waiting_since(run_at timestamptz, attempts jsonb) RETURNS timestamptz LANGUAGE sql STABLE AS $$
    SELECT greatest(run_at, (attempts -> -1 ->> 'ended_at')::timestamptz)
$$;

-- Number of further leases that a worker may get; NULL if there is no limit. `suspect_limit` is the group limit of the suspect that it
-- claims, or NULL for other jobs. Claims of one worker can run concurrently on several servers, so the locks order those that have a
-- limit. Unlike its caller, a volatile function sees what was committed while it waited.
CREATE FUNCTION stanchion_jobs.room(holder text, suspect_limit integer) RETURNS bigint LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    most integer;
BEGIN
    IF suspect_limit IS NULL THEN
        PERFORM pg_advisory_xact_lock_shared(hashtextextended('stanchion claim ' || holder, 0));
        IF EXISTS (SELECT FROM stanchion_jobs.jobs WHERE reserved_worker = holder AND reserved_until > statement_timestamp()) THEN
            RETURN 0;
        END IF;
    ELSE
        PERFORM pg_advisory_xact_lock(hashtextextended('stanchion claim ' || holder, 0));
    END IF;
    SELECT least(min(group_limit), suspect_limit) INTO most
    FROM stanchion_jobs.jobs WHERE alone AND lease IS NOT NULL AND worker = holder;
    IF most IS NULL THEN
        RETURN NULL;
    END IF;
    PERFORM pg_advisory_xact_lock(hashtextextended('stanchion room ' || holder, 0));
    -- Leases that expired earlier have been rescued, and their index entries are dead.
    RETURN (
        SELECT greatest(most - count(*), 0) FROM stanchion_jobs.jobs
        WHERE state = 'running' AND leased_until > statement_timestamp() - interval '10 seconds' AND worker = holder
    );
END
$$;
