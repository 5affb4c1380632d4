-- The number of heartbeats that this database has written to its object store. A disk snapshot of
-- the database falls behind the number in that store.
CREATE TABLE stanchion_store_object_heartbeats (
    one INTEGER PRIMARY KEY CHECK (one = 1),
    beats INTEGER NOT NULL
) STRICT;
