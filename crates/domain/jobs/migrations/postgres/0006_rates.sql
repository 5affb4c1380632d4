-- A token bucket for each queue that has a rate. A token takes `interval_us` to earn. Instead of the number of tokens, we store when the
-- bucket is full again, so that nothing has to be written while it fills (the generic cell rate algorithm, ITU-T I.371).
CREATE TABLE stanchion_jobs.rates (
    queue stanchion_jobs.name PRIMARY KEY,
    tokens integer NOT NULL CHECK (tokens > 0),
    period_us bigint NOT NULL CHECK (period_us > 0),
    burst integer NOT NULL CHECK (burst > 0),
    interval_us bigint NOT NULL CHECK (interval_us > 0),
    full_at_us bigint NOT NULL
);

-- Locks a queue's rate until the transaction ends, and returns the present time and the bucket's content as the time that it took to earn.
-- The lock is advisory, because a row lock is a write. Unlike its caller, a volatile function sees what was committed while it waited.
CREATE FUNCTION stanchion_jobs.lock_rate(queue_name text, OUT at_us bigint, OUT credit_us bigint, OUT interval_us bigint)
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    PERFORM pg_advisory_xact_lock(hashtextextended('stanchion rate ' || queue_name, 0));
    at_us := extract(epoch FROM clock_timestamp()) * 1000000;
    SELECT r.burst * r.interval_us - greatest(r.full_at_us - at_us, 0), r.interval_us INTO credit_us, interval_us
    FROM stanchion_jobs.rates AS r WHERE r.queue = queue_name;
    -- The clock was set back. The bucket is empty, but the queue need not wait for the clock to catch up.
    IF credit_us < 0 THEN
        UPDATE stanchion_jobs.rates SET full_at_us = full_at_us + credit_us WHERE queue = queue_name;
        credit_us := 0;
    END IF;
END
$$;

-- Counts a job that a claim picks from the nth of its queues with a rate, and returns whether there are enough tokens. A window function
-- would have to lock all candidates before it could count them. The count is a setting that ends with the transaction.
CREATE FUNCTION stanchion_jobs.count_token(n bigint, tokens bigint) RETURNS boolean LANGUAGE sql VOLATILE AS $$
    SELECT set_config(
        'stanchion.tokens_' || n, (coalesce(nullif(current_setting('stanchion.tokens_' || n, true), '')::bigint, 0) + 1)::text, true
    )::bigint <= tokens
$$;

-- Takes tokens from a bucket that was locked at this time. Beside an old snapshot, each version of the row slows down all later claims,
-- so a claim pays for all its jobs at once.
CREATE FUNCTION stanchion_jobs.spend_tokens(queue_name text, at_us bigint, jobs bigint) RETURNS boolean LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    UPDATE stanchion_jobs.rates SET full_at_us = greatest(full_at_us, at_us) + jobs * interval_us WHERE queue = queue_name AND jobs > 0;
    RETURN FOUND;
END
$$;
