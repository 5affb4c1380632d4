-- Ends the statement of a closed connection. Otherwise it would run until its timeout, beside that
-- of the next connection.
SET client_connection_check_interval = 250
