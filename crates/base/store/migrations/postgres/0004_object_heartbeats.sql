-- The number of heartbeats that this database has written to its object store. A disk snapshot of
-- the database falls behind the number in that store.
CREATE TABLE stanchion_store.object_heartbeats (
    one boolean PRIMARY KEY CHECK (one),
    beats bigint NOT NULL
);
