-- Whether an undo of the action has started, so that no further write can join it.
ALTER TABLE stanchion_catalog.actions ADD COLUMN is_closed boolean NOT NULL DEFAULT false;
