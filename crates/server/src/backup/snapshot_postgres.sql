-- Begins again, because a transaction behind a pooler has run statements, and then its isolation level cannot change.
ROLLBACK;
BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY;
SET LOCAL statement_timeout = 0;
SET LOCAL enable_seqscan = on;
SET LOCAL idle_in_transaction_session_timeout = 0;
