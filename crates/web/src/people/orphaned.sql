-- Lists those of the API keys in $1 that are orphaned. Only the first key of a chain names its
-- person and is marked, so the query walks up to that one, and down again. It visits no key twice
-- in one direction, however long the chains are. `restore --end passwords` marks no keys, so
-- those of a person who cannot sign in count too. We never hear when someone leaves a group, so the
-- keys of a group's member are orphaned from the start.
WITH RECURSIVE ancestor AS (
    SELECT id, creator_key, creator_person, orphaned_at FROM stanchion_web.keys WHERE id {in ids $1}
    UNION
    SELECT parent.id, parent.creator_key, parent.creator_person, parent.orphaned_at
    FROM ancestor JOIN stanchion_web.keys AS parent ON parent.id = ancestor.creator_key
), orphan AS (
    SELECT ancestor.id FROM ancestor JOIN stanchion_web.people AS creator ON creator.id = creator_person
    WHERE orphaned_at IS NOT NULL OR creator.role_group IS NOT NULL OR coalesce(creator.password_hash, creator.oidc_subject) IS NULL
    UNION ALL
    SELECT child.id FROM orphan JOIN stanchion_web.keys AS child ON child.creator_key = orphan.id
)
SELECT id FROM orphan WHERE id {in ids $1}
