-- Release 0.2 did not mark the API keys of a person whom it removed or gave another role.
UPDATE stanchion_web_keys SET orphaned_at_us = unixepoch() * 1000000
WHERE orphaned_at_us IS NULL
    AND creator_person IN (SELECT id FROM stanchion_web_people WHERE role <> 'owner' OR removed_at_us IS NOT NULL);

-- It could also give a password to a group's member, who may sign in only through the identity
-- provider.
UPDATE stanchion_web_people SET password_hash = NULL WHERE role_group IS NOT NULL AND password_hash IS NOT NULL;
