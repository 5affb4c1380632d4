-- Removes up to $2 rows of actions before $1 from one table. The column `key` identifies a row, and
-- `action` has the id of its action.
DELETE FROM {table} WHERE {key} {in SELECT {key} FROM {table}
    WHERE {action} < $1 ORDER BY {action} LIMIT $2
    FOR UPDATE SKIP LOCKED
}
RETURNING 1
