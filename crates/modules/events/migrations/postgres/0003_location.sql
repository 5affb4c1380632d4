-- The file or the database in which a server last ran. A copy has another location, and is paused.
CREATE TABLE stanchion_events.location (
    one boolean PRIMARY KEY CHECK (one),
    location text NOT NULL
);
