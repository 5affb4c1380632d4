-- The first query creates the snapshot, which lasts until the end of the transaction.
BEGIN ISOLATION LEVEL REPEATABLE READ;
SELECT count(*) FROM stanchion_jobs.jobs;
