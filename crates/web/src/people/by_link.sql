-- A link ends when the API key that created it is revoked or orphaned (see orphaned.sql), because a
-- thief may have used that key. The exception is a reset of the password of the key's own person:
-- it orphans the key, but must leave a usable link.
WITH RECURSIVE link AS (
    SELECT person_id, creator_id FROM stanchion_web.password_links WHERE hash = $1 AND expires_at > now() AND (signs_in OR NOT $2)
), ancestor AS (
    SELECT creator_key, creator_person, orphaned_at FROM stanchion_web.keys WHERE id = (SELECT creator_id FROM link)
    UNION ALL
    SELECT parent.creator_key, parent.creator_person, parent.orphaned_at
    FROM ancestor JOIN stanchion_web.keys AS parent ON parent.id = ancestor.creator_key
)
SELECT id, name, email, role, process_tag, password_hash, created_at, created_by, removed_at, oidc_issuer, oidc_subject, oidc_email, role_group
FROM link JOIN stanchion_web.people ON id = person_id
WHERE NOT EXISTS (SELECT 1 FROM stanchion_web.keys AS k WHERE k.id = creator_id AND revoked_at IS NOT NULL)
    AND NOT EXISTS (
        SELECT 1 FROM ancestor JOIN stanchion_web.people AS creator ON creator.id = creator_person
        WHERE creator.id <> person_id AND (
            orphaned_at IS NOT NULL OR creator.role_group IS NOT NULL OR coalesce(creator.password_hash, creator.oidc_subject) IS NULL
        )
    )
