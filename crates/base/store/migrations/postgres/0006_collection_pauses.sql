-- No object is deleted while a backup runs. A backup extends its pause, so that a killed one does not stop the deletion for ever.
CREATE TABLE stanchion_store.collection_pauses (
    id uuid PRIMARY KEY,
    ends_at timestamptz NOT NULL
);
