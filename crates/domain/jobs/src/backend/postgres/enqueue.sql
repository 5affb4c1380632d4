-- A job whose time is in the past is due now, because claims only read newer positions.
-- A job starts blocked if it needs a slot of a concurrency key, or waits for other jobs.
INSERT INTO stanchion_jobs.jobs (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, traceparent, unique_key, unique_scope, published_at, producer, created_at, run_at,
    concurrency_key, concurrency_max, notify, is_dependent
)
SELECT
    id, queue, kind, priority, CASE WHEN concurrency_key IS NULL AND NOT is_dependent THEN 'waiting' ELSE 'blocked' END,
    args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, traceparent, unique_key, unique_scope, published_at, producer, statement_timestamp(), due_at,
    concurrency_key, concurrency_max, notify, is_dependent
FROM (
    SELECT g.*, greatest(statement_timestamp(), run_at, statement_timestamp() + delay_us * interval '1 microsecond') AS due_at
    FROM unnest(
        $1::uuid[], $2::text[], $3::text[], $4::smallint[], $5::text[], $6::bytea[],
        $7::timestamptz[], $8::bigint[], $9::integer[], $10::integer[],
        $11::bigint[], $12::bigint[], $13::bigint[], $14::text[],
        $15::text[], $16::bytea[], $17::smallint[], $18::timestamptz[], $19::text[],
        $20::text[], $21::integer[], $22::boolean[], $23::boolean[]
    ) AS g (
        id, queue, kind, priority, args, input,
        run_at, delay_us, max_attempts, max_lost_leases,
        timeout_us, backoff_base_us, backoff_cap_us, jitter,
        traceparent, unique_key, unique_scope, published_at, producer,
        concurrency_key, concurrency_max, notify, is_dependent
    )
) AS given
