-- Images that an undo can still bring back. Each row owns a reference to its original in the object store.
CREATE TABLE stanchion_catalog_deleted_images (
    -- A UUIDv7 from the time of the deletion.
    id BLOB PRIMARY KEY,
    image_id BLOB NOT NULL UNIQUE,
    -- JSON object with the original, the position, the alternative text and the variants.
    image TEXT NOT NULL,
    is_restored INTEGER NOT NULL DEFAULT 0
) STRICT;
