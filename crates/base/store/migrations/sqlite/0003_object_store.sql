-- The object store that has this database's objects, by the content of its file `ID`.
CREATE TABLE stanchion_store_object_store (
    one INTEGER PRIMARY KEY CHECK (one = 1),
    id TEXT NOT NULL
) STRICT;
