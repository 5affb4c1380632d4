-- The first query creates the snapshot, which lasts until the end of the transaction.
BEGIN;
SELECT count(*) FROM stanchion_jobs_jobs;
