CREATE INDEX stanchion_catalog_actions_by_key
    ON stanchion_catalog_actions (action_key, author_id, created_at_us) WHERE action_key IS NOT NULL;
