-- A statement of its own, so that the next one sees the changes of the previous holder. On SQLite,
-- every transaction has the lock.
SELECT clock_timestamp() AS locked_at
FROM pg_advisory_xact_lock(hashtextextended('stanchion categories', 0)) --? postgres
