-- no-transaction
CREATE INDEX CONCURRENTLY IF NOT EXISTS actions_by_key
    ON stanchion_catalog.actions (action_key, author_id, created_at) WHERE action_key IS NOT NULL;
