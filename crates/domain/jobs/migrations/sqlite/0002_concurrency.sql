-- A job with a concurrency key needs one of the key's places before it can run. Until then it is `waiting` with `run_at_us` at the start
-- of the year 3000, which is later than any start that a producer can set. So claims never read it, not even those of release 0.2.
--
-- `concurrency_since_us` is the time at which such a job is due, and orders the key's line. Once the job has a place, it is the time at
-- which it got it.
ALTER TABLE stanchion_jobs_jobs ADD COLUMN concurrency_key TEXT;
ALTER TABLE stanchion_jobs_jobs ADD COLUMN concurrency_max INTEGER;
ALTER TABLE stanchion_jobs_jobs ADD COLUMN concurrency_since_us INTEGER;
ALTER TABLE stanchion_jobs_history ADD COLUMN concurrency_key TEXT;
ALTER TABLE stanchion_jobs_history ADD COLUMN concurrency_max INTEGER;

-- Keys that the sweep has to look at when a delayed job is due. A backup of PostgreSQL can also have requests that are due at once.
CREATE TABLE stanchion_jobs_admission_requests (
    queue TEXT NOT NULL,
    key TEXT NOT NULL,
    due_at_us INTEGER NOT NULL DEFAULT 0,
    id BLOB NOT NULL DEFAULT (randomblob(16)) CHECK (length(id) = 16),
    PRIMARY KEY (queue, key, due_at_us, id)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_jobs_admission_requests_due ON stanchion_jobs_admission_requests (due_at_us);
