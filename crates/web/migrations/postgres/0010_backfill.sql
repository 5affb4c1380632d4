-- Release 0.2 did not mark the API keys of a person whom it removed or gave another role.
UPDATE stanchion_web.keys SET orphaned_at = now()
WHERE orphaned_at IS NULL
    AND creator_person IN (SELECT id FROM stanchion_web.people WHERE role <> 'owner' OR removed_at IS NOT NULL);

-- It could also give a password to a group's member, who may sign in only through the identity
-- provider.
UPDATE stanchion_web.people SET password_hash = NULL WHERE role_group IS NOT NULL AND password_hash IS NOT NULL;
