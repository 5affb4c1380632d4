-- A job starts blocked if it needs a slot of a concurrency key, or waits for other jobs.
INSERT INTO stanchion_jobs_jobs (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, traceparent, unique_key, unique_scope, created_at_us, run_at_us, published_at_us, producer,
    concurrency_key, concurrency_max, notify, is_dependent
)
VALUES (
    ?1, ?2, ?3, ?4, iif(?20 IS NULL AND NOT ?23, 'waiting', 'blocked'), ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14, ?15, ?16, ?17,
    ?18, ?19, ?20, ?21, ?22, ?23
)
