-- The object store that has this database's objects, by the content of its file `ID`.
CREATE TABLE stanchion_store.object_store (
    one boolean PRIMARY KEY CHECK (one),
    id text NOT NULL
);
