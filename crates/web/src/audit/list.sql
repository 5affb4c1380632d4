-- The parameters are bound in the order in which they appear.
SELECT id, occurred_at, action, actor, actor_name, address, target, target_name, details
FROM stanchion_web.audit_log
WHERE id > :cursor --? oldest_first
WHERE id < :cursor --? !oldest_first
    AND action = :action --? action
    AND action LIKE :kind || '.%' --? kind
    AND actor = :actor --? actor
    AND target = :target --? target
    AND occurred_at >= timestamptz 'epoch' + :since * interval '1 microsecond' --? since
    AND occurred_at < timestamptz 'epoch' + :until * interval '1 microsecond' --? until
ORDER BY id --? oldest_first
ORDER BY id DESC --? !oldest_first
LIMIT :limit
