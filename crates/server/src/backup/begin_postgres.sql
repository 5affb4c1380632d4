SET LOCAL idle_in_transaction_session_timeout = 0;
-- A server writes this table before its first use of the database.
LOCK TABLE stanchion_store.instance IN EXCLUSIVE MODE;
