SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY;
SET LOCAL statement_timeout = 0;
SET LOCAL enable_seqscan = on;
SET LOCAL idle_in_transaction_session_timeout = 0;
-- Columns of a type that this release does not know are copied as text.
SET LOCAL DateStyle = 'ISO';
