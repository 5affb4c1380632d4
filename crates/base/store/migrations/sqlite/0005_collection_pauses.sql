-- No object is deleted while a backup runs. A backup extends its pause, so that a killed one does not stop the deletion for ever.
CREATE TABLE stanchion_store_collection_pauses (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    ends_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
