-- Jobs whose rows are locked by another client are postponed. The normal timeout for each of them
-- would exceed the timeout of the call.
SET LOCAL lock_timeout = '100ms'
