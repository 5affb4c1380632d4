-- One save, import, bulk change or undo. The kinds have no constraint, because SQLite could not extend it for a later release.
CREATE TABLE stanchion_catalog_actions (
    id BLOB PRIMARY KEY,
    kind TEXT NOT NULL,
    author_id TEXT NOT NULL,
    author_name TEXT NOT NULL,
    created_at_us INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_catalog_actions_by_author ON stanchion_catalog_actions (author_id, id) WHERE author_id <> '';
CREATE INDEX stanchion_catalog_actions_without_edits ON stanchion_catalog_actions (id) WHERE kind <> 'edit';

-- One row for each write of a product, however many variants it changes. Foreign keys would slow down imports.
CREATE TABLE stanchion_catalog_changes (
    action_id BLOB NOT NULL,
    -- A category has the nil UUID, and the time in microseconds as its version.
    product_id BLOB NOT NULL,
    version INTEGER NOT NULL,
    changed_at_us INTEGER NOT NULL,
    kind TEXT NOT NULL,
    category TEXT,
    name TEXT NOT NULL,
    -- JSON object with the values before and after.
    diff TEXT NOT NULL,
    PRIMARY KEY (action_id, product_id, version)
) STRICT;
CREATE INDEX stanchion_catalog_changes_by_product ON stanchion_catalog_changes (product_id, version) WHERE category IS NULL;

-- The progress of a bulk change or an undo. Each transaction that writes its products also moves `next_id`.
CREATE TABLE stanchion_catalog_runs (
    action_id BLOB PRIMARY KEY,
    -- JSON object with the operation.
    task TEXT NOT NULL,
    phase TEXT NOT NULL,
    next_id BLOB NOT NULL,
    total INTEGER NOT NULL,
    done INTEGER NOT NULL DEFAULT 0,
    skipped INTEGER NOT NULL DEFAULT 0,
    -- Name of the author who has ended it early.
    canceled_by TEXT
) STRICT, WITHOUT ROWID;
CREATE INDEX stanchion_catalog_runs_unfinished ON stanchion_catalog_runs (action_id) WHERE phase <> 'finished';

-- The products that a run has selected or skipped.
CREATE TABLE stanchion_catalog_run_items (
    action_id BLOB NOT NULL,
    product_id BLOB NOT NULL,
    -- Whether its write has failed, so that it gets another attempt after all others.
    is_refused INTEGER NOT NULL DEFAULT 0,
    -- JSON array; NULL if nothing was skipped.
    skips TEXT,
    PRIMARY KEY (action_id, product_id)
) STRICT;
