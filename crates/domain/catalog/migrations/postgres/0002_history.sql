-- One save, import, bulk change or undo. The kinds have no constraint, because SQLite could not extend it for a later release.
CREATE TABLE stanchion_catalog.actions (
    id uuid PRIMARY KEY,
    kind text NOT NULL,
    author_id text COLLATE "C" NOT NULL,
    author_name text NOT NULL,
    created_at timestamptz NOT NULL
);
-- The condition hides the index from other statements. A plan for the empty table could use it to look up an id.
CREATE INDEX actions_by_author ON stanchion_catalog.actions (author_id, id) WHERE author_id <> '';
CREATE INDEX actions_without_edits ON stanchion_catalog.actions (id) WHERE kind <> 'edit';

-- One row for each write of a product, however many variants it changes. Foreign keys would slow down imports.
CREATE TABLE stanchion_catalog.changes (
    action_id uuid NOT NULL,
    -- A category has the nil UUID, and the time in microseconds as its version.
    product_id uuid NOT NULL,
    version bigint NOT NULL,
    changed_at timestamptz NOT NULL,
    kind text NOT NULL,
    category text,
    name text NOT NULL,
    -- JSON object with the values before and after.
    diff text NOT NULL,
    PRIMARY KEY (action_id, product_id, version)
);
-- After a large import, a plan could search all of this index for one action's changes. The condition hides it from those statements.
CREATE INDEX changes_by_product ON stanchion_catalog.changes (product_id, version) WHERE category IS NULL;

-- The progress of a bulk change or an undo. Each transaction that writes its products also moves `next_id`.
CREATE TABLE stanchion_catalog.runs (
    action_id uuid PRIMARY KEY,
    -- JSON object with the operation.
    task text NOT NULL,
    phase text NOT NULL,
    next_id uuid NOT NULL,
    total bigint NOT NULL,
    done bigint NOT NULL DEFAULT 0,
    skipped bigint NOT NULL DEFAULT 0,
    -- Name of the author who has ended it early.
    canceled_by text
);
CREATE INDEX runs_unfinished ON stanchion_catalog.runs (action_id) WHERE phase <> 'finished';

-- The products that a run has selected or skipped.
CREATE TABLE stanchion_catalog.run_items (
    action_id uuid NOT NULL,
    product_id uuid NOT NULL,
    -- Whether its write has failed, so that it gets another attempt after all others.
    is_refused boolean NOT NULL DEFAULT false,
    -- JSON array; NULL if nothing was skipped.
    skips text,
    PRIMARY KEY (action_id, product_id)
);
