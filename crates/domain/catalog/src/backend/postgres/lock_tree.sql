-- A statement of its own, so that the next one sees the changes of the previous holder.
SELECT clock_timestamp() FROM pg_advisory_xact_lock(hashtextextended('stanchion categories', 0))
