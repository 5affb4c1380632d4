-- Far below `deadlock_timeout`, so that the batch also gives way in a deadlock, and not the other writer.
SET LOCAL lock_timeout = '100ms'
