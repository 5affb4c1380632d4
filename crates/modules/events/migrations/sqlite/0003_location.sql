-- The file or the database in which a server last ran. A copy has another location, and is paused.
CREATE TABLE stanchion_events_location (
    one INTEGER PRIMARY KEY CHECK (one = 1),
    location TEXT NOT NULL
) STRICT;
