-- Images that an undo can still bring back. Each row owns a reference to its original in the object store.
CREATE TABLE stanchion_catalog.deleted_images (
    -- A UUIDv7 from the time of the deletion.
    id uuid PRIMARY KEY,
    image_id uuid NOT NULL UNIQUE,
    -- JSON object with the original, the position, the alternative text and the variants.
    image text NOT NULL,
    is_restored boolean NOT NULL DEFAULT false
);
