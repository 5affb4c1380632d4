-- Whether an undo of the action has started, so that no further write can join it.
ALTER TABLE stanchion_catalog_actions ADD COLUMN is_closed INTEGER NOT NULL DEFAULT 0;
