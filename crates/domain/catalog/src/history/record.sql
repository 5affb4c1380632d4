-- Stores changes and their actions. Each parameter is an array with one column of all changes.
WITH new AS (
    SELECT * FROM unnest($1::uuid[], $2::text[], $3::text[], $4::text[], $5::uuid[], $6::bigint[], $7::text[], $8::text[], $9::text[], $10::text[])
        AS new (action_id, action_kind, author_id, author_name, product_id, version, kind, category, name, diff)
), actions AS (
    -- An action's row never changes, so the parallel batches of an import wait at most for the
    -- first one.
    INSERT INTO stanchion_catalog.actions (id, kind, author_id, author_name, created_at)
    SELECT DISTINCT ON (action_id) action_id, action_kind, author_id, author_name, statement_timestamp() FROM new
    ON CONFLICT DO NOTHING
)
INSERT INTO stanchion_catalog.changes (action_id, product_id, version, changed_at, kind, category, name, diff)
SELECT action_id, product_id, version, statement_timestamp(), kind, category, name, diff FROM new
