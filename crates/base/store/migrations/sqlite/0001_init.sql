CREATE TABLE stanchion_store_instance (
    one INTEGER PRIMARY KEY DEFAULT 1 CHECK (one = 1),
    id BLOB NOT NULL CHECK (length(id) = 16),
    secret BLOB NOT NULL CHECK (length(secret) >= 32)
) STRICT;

-- The change feed. AUTOINCREMENT: a number is never given twice, also after the newest rows were pruned.
CREATE TABLE stanchion_store_feed (
    seq INTEGER PRIMARY KEY AUTOINCREMENT,
    topic TEXT NOT NULL,
    key TEXT NOT NULL,
    version INTEGER NOT NULL,
    kind TEXT NOT NULL,
    at_us INTEGER NOT NULL,
    state TEXT
) STRICT;

CREATE TABLE stanchion_store_idempotency (
    caller TEXT NOT NULL,
    route TEXT NOT NULL,
    key TEXT NOT NULL CHECK (length(key) BETWEEN 1 AND 255),
    fingerprint BLOB NOT NULL CHECK (length(fingerprint) = 32),
    status INTEGER CHECK (status BETWEEN 100 AND 599),
    headers TEXT,
    body BLOB,
    expires_at_us INTEGER NOT NULL,
    PRIMARY KEY (caller, route, key)
) STRICT;
CREATE INDEX stanchion_store_idempotency_expiry ON stanchion_store_idempotency (expires_at_us);

-- Objects in the object store. A row is inserted before its object is written, and deleted after the object.
CREATE TABLE stanchion_store_objects (
    key TEXT PRIMARY KEY CHECK (length(key) BETWEEN 1 AND 200),
    -- Time since which the object may have no references.
    marked_at_us INTEGER,
    -- Start of the deletion. No new reference is allowed until the object is known to be deleted.
    doomed_at_us INTEGER
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_store_objects_by_mark ON stanchion_store_objects (marked_at_us) WHERE marked_at_us IS NOT NULL;

CREATE TABLE stanchion_store_object_references (
    owner BLOB NOT NULL CHECK (length(owner) = 16),
    key TEXT NOT NULL REFERENCES stanchion_store_objects,
    PRIMARY KEY (owner, key)
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_store_object_references_by_key ON stanchion_store_object_references (key);

-- No object is deleted while a backup runs. A backup extends its pause, so that a killed one does not stop the deletion forever.
CREATE TABLE stanchion_store_collection_pauses (
    id BLOB PRIMARY KEY CHECK (length(id) = 16),
    ends_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- The time until which some server has promised a service, such as a search index.
CREATE TABLE stanchion_store_heartbeats (
    service TEXT PRIMARY KEY,
    expires_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
