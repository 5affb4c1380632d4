-- A job whose time is in the past is due now, because claims only read newer positions.
-- A job with a concurrency key starts without a slot. `0007_lost_keys.sql` explains its `renewed_at`.
-- A unique job is enqueued if its key is free. Of two jobs in one call, the first takes the key. Keys are locked in their order.
WITH given AS (
    SELECT g.*, greatest(statement_timestamp(), run_at, statement_timestamp() + delay_us * interval '1 microsecond') AS due_at
    FROM unnest(
        :id::uuid[], :queue::text[], :kind::text[], :priority::smallint[], :args::text[], :input::bytea[],
        :run_at::timestamptz[], :delay_us::bigint[], :max_attempts::integer[], :max_lost_leases::integer[],
        :timeout_us::bigint[], :backoff_base_us::bigint[], :backoff_cap_us::bigint[], :jitter::text[],
        :traceparent::text[], :unique_key::bytea[], :unique_scope::smallint[], :published_at::timestamptz[], :producer::text[],
        :concurrency_key::text[], :concurrency_max::integer[]
    ) WITH ORDINALITY AS g (
        id, queue, kind, priority, args, input, run_at, delay_us, max_attempts, max_lost_leases, timeout_us,
        backoff_base_us, backoff_cap_us, jitter, traceparent, unique_key, unique_scope, published_at, producer,
        concurrency_key, concurrency_max, n
    )
), taken AS ( --? unique
    INSERT INTO stanchion_jobs.uniques (key, job) --? unique
    SELECT DISTINCT ON (unique_key) unique_key, id FROM given WHERE unique_key IS NOT NULL --? unique
        AND (SELECT set_config('lock_timeout', '50ms', true)) IS NOT NULL --? brief
    ORDER BY unique_key, n --? unique
    ON CONFLICT (key) DO NOTHING --? unique
    RETURNING job --? unique
), spares AS ( --? spare
    INSERT INTO stanchion_jobs.uniques (key, job) --? spare
    SELECT stanchion_jobs.spare_key(unique_key), id FROM given ORDER BY n --? spare
    ON CONFLICT (key) DO NOTHING --? spare
    RETURNING job --? spare
)
INSERT INTO stanchion_jobs.jobs (
    id, queue, kind, priority, state, args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, traceparent, unique_key, unique_scope, published_at, producer, created_at, run_at,
    concurrency_key, concurrency_max, concurrency_since, renewed_at
)
SELECT
    id, queue, kind, priority, 'waiting', args, input, max_attempts, max_lost_leases, timeout_us, backoff_base_us,
    backoff_cap_us, jitter, traceparent, unique_key, unique_scope, published_at, producer, statement_timestamp(),
    CASE WHEN concurrency_key IS NULL THEN due_at ELSE '3000-01-01Z' END,
    concurrency_key, concurrency_max, CASE WHEN concurrency_key IS NOT NULL THEN due_at END,
    CASE WHEN concurrency_key IS NOT NULL THEN due_at END
FROM given
WHERE unique_key IS NULL OR id IN (SELECT job FROM taken) --? unique
WHERE id IN (SELECT job FROM spares) --? spare
RETURNING id --? unique
