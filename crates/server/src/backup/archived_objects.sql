-- Objects of the backup.
CREATE TABLE archived_objects (
    key TEXT PRIMARY KEY,
    bytes INTEGER NOT NULL,
    -- BLAKE3, in hexadecimal digits.
    hash TEXT NOT NULL
) STRICT, WITHOUT ROWID;
