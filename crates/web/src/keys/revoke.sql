WITH RECURSIVE family AS (
    SELECT $1 AS id
    UNION ALL
    SELECT child.id FROM family JOIN stanchion_web.keys AS child ON child.creator_key = family.id WHERE $2
)
UPDATE stanchion_web.keys SET revoked_at = now()
WHERE id {in SELECT id FROM family JOIN stanchion_web.keys AS member USING (id)
    WHERE member.revoked_at IS NULL ORDER BY id LIMIT $3
}
RETURNING id, name
