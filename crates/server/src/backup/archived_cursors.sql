-- Progress of each webhook in the change feed of the backup.
CREATE TABLE archived_cursors (
    name TEXT PRIMARY KEY,
    first_unread INTEGER
) STRICT, WITHOUT ROWID;
