-- A token bucket for each queue that has a rate. A token takes `interval_us` to earn. Instead of the number of tokens, we store when the
-- bucket is full again, so that nothing has to be written while it fills (the generic cell rate algorithm, ITU-T I.371).
CREATE TABLE stanchion_jobs_rates (
    queue TEXT PRIMARY KEY CHECK (length(queue) BETWEEN 1 AND 64),
    tokens INTEGER NOT NULL CHECK (tokens > 0),
    period_us INTEGER NOT NULL CHECK (period_us > 0),
    burst INTEGER NOT NULL CHECK (burst > 0),
    interval_us INTEGER NOT NULL CHECK (interval_us > 0),
    full_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
