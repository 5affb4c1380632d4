-- Jobs can wait for other jobs and announce their end, and results can have 64 KiB.
--
-- Both tables of jobs get a rowid. Without one, a row of more than 1,000 bytes spills into a page
-- of its own. The constraints avoid `IN` with more than two values, for which SQLite builds a
-- temporary table in each statement.
CREATE TABLE stanchion_jobs_new_jobs (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    queue TEXT NOT NULL CHECK (length(queue) BETWEEN 1 AND 64),
    kind TEXT NOT NULL CHECK (length(kind) BETWEEN 1 AND 64),
    priority INTEGER NOT NULL CHECK (priority BETWEEN 0 AND 9),
    state TEXT NOT NULL CHECK (state = 'blocked' OR state = 'waiting' OR state = 'running' OR state = 'parked'),
    args TEXT NOT NULL CHECK (octet_length(args) BETWEEN 1 AND 65536),
    input BLOB NOT NULL CHECK (length(input) = 32),
    max_attempts INTEGER NOT NULL CHECK (max_attempts BETWEEN 1 AND 1000),
    max_lost_leases INTEGER NOT NULL CHECK (max_lost_leases BETWEEN 1 AND 1000),
    timeout_us INTEGER NOT NULL CHECK (timeout_us >= 0),
    backoff_base_us INTEGER NOT NULL CHECK (backoff_base_us >= 0),
    backoff_cap_us INTEGER NOT NULL CHECK (backoff_cap_us >= 0),
    jitter TEXT NOT NULL CHECK (jitter = 'full' OR jitter = 'equal' OR jitter = 'none'),
    -- Rises with every claim, and is part of its fence.
    attempt INTEGER NOT NULL DEFAULT 0,
    failures INTEGER NOT NULL DEFAULT 0,
    lost_leases INTEGER NOT NULL DEFAULT 0,
    -- A process died on its input: it is a suspect.
    alone INTEGER NOT NULL DEFAULT 0 CHECK (alone IN (0, 1)),
    -- Maximum number of leases of a worker that holds this suspect.
    group_limit INTEGER NOT NULL DEFAULT 1,
    -- Worker that gets no other jobs until it has room for this waiting suspect, and the end of
    -- that reservation.
    reserved_worker TEXT,
    reserved_until_us INTEGER,
    -- Largest number of leases that the worker held when another of them expired during this
    -- attempt.
    group_size INTEGER NOT NULL DEFAULT 1,
    -- Number of leases that expired while their worker held no other, since the job last ran to an
    -- end.
    lone_losses INTEGER NOT NULL DEFAULT 0,
    cancel_requested INTEGER NOT NULL DEFAULT 0 CHECK (cancel_requested IN (0, 1)),
    percent INTEGER CHECK (percent BETWEEN 0 AND 100),
    progress TEXT CHECK (length(progress) <= 2000),
    traceparent TEXT CHECK (length(traceparent) = 55),
    unique_key BLOB CHECK (length(unique_key) = 32),
    unique_scope INTEGER CHECK (unique_scope BETWEEN 0 AND 3),
    worker TEXT,
    lease BLOB CHECK (length(lease) = 16),
    created_at_us INTEGER NOT NULL,
    run_at_us INTEGER NOT NULL,
    started_at_us INTEGER,
    leased_until_us INTEGER,
    -- [{"number", "worker", "started_at", "ended_at", "reason", "message"}], the oldest first.
    attempts TEXT NOT NULL DEFAULT '[]',
    -- Duration of the lease, and the latest time at which it was granted or renewed.
    lease_us INTEGER,
    renewed_at_us INTEGER,
    -- Time at which the job's message was published to a broker. Only a metric uses it, so the
    -- history does not keep it.
    published_at_us INTEGER,
    -- Identity of the caller that enqueued the job, and may read it.
    producer TEXT,
    concurrency_key TEXT,
    concurrency_max INTEGER,
    -- Time at which the job got a slot of its concurrency key.
    concurrency_since_us INTEGER,
    -- Whether the change feed announces its completion or cancellation.
    notify INTEGER NOT NULL DEFAULT 0 CHECK (notify IN (0, 1)),
    -- It waits for other jobs. Meanwhile it is `blocked`, but on no wait list.
    is_dependent INTEGER NOT NULL DEFAULT 0 CHECK (is_dependent IN (0, 1)),
    CHECK ((state = 'running') = (lease IS NOT NULL) AND (lease IS NULL) = (leased_until_us IS NULL))
) STRICT;

CREATE TABLE stanchion_jobs_new_history (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    queue TEXT NOT NULL,
    kind TEXT NOT NULL,
    priority INTEGER NOT NULL,
    state TEXT NOT NULL CHECK (state = 'completed' OR state = 'dead' OR state = 'cancelled'),
    args TEXT NOT NULL,
    input BLOB NOT NULL,
    max_attempts INTEGER NOT NULL,
    max_lost_leases INTEGER NOT NULL,
    timeout_us INTEGER NOT NULL,
    backoff_base_us INTEGER NOT NULL,
    backoff_cap_us INTEGER NOT NULL,
    jitter TEXT NOT NULL,
    attempt INTEGER NOT NULL,
    failures INTEGER NOT NULL,
    lost_leases INTEGER NOT NULL,
    alone INTEGER NOT NULL,
    percent INTEGER,
    progress TEXT,
    traceparent TEXT,
    unique_key BLOB,
    unique_scope INTEGER,
    worker TEXT,
    created_at_us INTEGER NOT NULL,
    run_at_us INTEGER NOT NULL,
    started_at_us INTEGER,
    finished_at_us INTEGER NOT NULL,
    reason TEXT CHECK (
        reason = 'error' OR reason = 'permanent' OR reason = 'arguments' OR reason = 'panic' OR reason = 'timeout'
        OR reason = 'out_of_memory' OR reason = 'crash' OR reason = 'lost_lease' OR reason = 'poison' OR reason = 'cancelled'
        OR reason = 'given_back' OR reason = 'snoozed' OR reason = 'unknown_kind'
    ),
    message TEXT CHECK (length(message) <= 2000),
    attempts TEXT NOT NULL,
    producer TEXT,
    -- JSON that the worker returned with the completion.
    result TEXT CHECK (octet_length(result) <= 65536),
    concurrency_key TEXT,
    concurrency_max INTEGER,
    notify INTEGER NOT NULL DEFAULT 0
) STRICT;

INSERT INTO stanchion_jobs_new_jobs SELECT *, 0, 0 FROM stanchion_jobs_jobs;
DROP TABLE stanchion_jobs_jobs;
INSERT INTO stanchion_jobs_new_history SELECT *, 0 FROM stanchion_jobs_history;
DROP TABLE stanchion_jobs_history;
-- Without this setting, an operator's view on a dropped table would make the renaming fail.
PRAGMA legacy_alter_table = ON;
ALTER TABLE stanchion_jobs_new_jobs RENAME TO stanchion_jobs_jobs;
ALTER TABLE stanchion_jobs_new_history RENAME TO stanchion_jobs_history;
PRAGMA legacy_alter_table = OFF;

CREATE INDEX stanchion_jobs_jobs_ready ON stanchion_jobs_jobs (queue, priority, run_at_us, id)
    WHERE state = 'waiting' AND alone = 0;
CREATE INDEX stanchion_jobs_jobs_alone ON stanchion_jobs_jobs (queue, priority, run_at_us, id)
    WHERE state = 'waiting' AND alone = 1;
CREATE INDEX stanchion_jobs_jobs_by_worker ON stanchion_jobs_jobs (worker, alone) WHERE state = 'running';
CREATE INDEX stanchion_jobs_jobs_reserving ON stanchion_jobs_jobs (reserved_worker) WHERE reserved_worker IS NOT NULL;
CREATE INDEX stanchion_jobs_jobs_leased ON stanchion_jobs_jobs (leased_until_us) WHERE state = 'running';
CREATE INDEX stanchion_jobs_jobs_parked ON stanchion_jobs_jobs (kind, id) WHERE state = 'parked';
CREATE INDEX stanchion_jobs_jobs_retrying ON stanchion_jobs_jobs (queue, priority, run_at_us)
    WHERE state = 'waiting' AND alone = 0 AND failures > 0;
-- The wait list of each key, and the jobs that have its slots.
CREATE INDEX stanchion_jobs_jobs_lines ON stanchion_jobs_jobs (concurrency_key, queue, run_at_us, id)
    WHERE concurrency_key IS NOT NULL AND state = 'blocked' AND is_dependent = 0;
CREATE INDEX stanchion_jobs_jobs_places ON stanchion_jobs_jobs (queue, concurrency_key, concurrency_since_us, id)
    WHERE concurrency_key IS NOT NULL AND state <> 'blocked';
CREATE INDEX stanchion_jobs_jobs_blocked ON stanchion_jobs_jobs (queue, priority, run_at_us) WHERE state = 'blocked';

CREATE INDEX stanchion_jobs_history_completed ON stanchion_jobs_history (finished_at_us) WHERE state = 'completed';
CREATE INDEX stanchion_jobs_history_ended ON stanchion_jobs_history (state, finished_at_us) WHERE state <> 'completed';
CREATE INDEX stanchion_jobs_history_by_state ON stanchion_jobs_history (state, id) WHERE state <> 'completed';
-- The condition on the priority is always true. It reserves the index for counts.
CREATE INDEX stanchion_jobs_history_dead ON stanchion_jobs_history (queue, priority) WHERE state = 'dead' AND priority >= 0;

-- `job` waits for `awaited` to complete. From `due_at_us` on, the state of `awaited` must be
-- checked.
CREATE TABLE stanchion_jobs_dependencies (
    awaited BLOB NOT NULL CHECK (length(awaited) = 16),
    job BLOB NOT NULL CHECK (length(job) = 16),
    due_at_us INTEGER DEFAULT 0,
    PRIMARY KEY (awaited, job)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_jobs_dependencies_by_job ON stanchion_jobs_dependencies (job);
CREATE INDEX stanchion_jobs_dependencies_due ON stanchion_jobs_dependencies (due_at_us) WHERE due_at_us IS NOT NULL;
