-- State that takes effect again: its kind, a name or an id, and a description. ?1 is the current
-- time.
WITH newest AS (
    SELECT entry, ends_at_us FROM stanchion_guard_entries AS e
    WHERE ends_at_us > ?1 AND NOT EXISTS (SELECT 1 FROM stanchion_guard_entries WHERE subject = e.subject AND id > e.id)
)
SELECT 'keys', format('%.8s-%.4s-%.4s-%.4s-%s', hex, substr(hex, 9), substr(hex, 13), substr(hex, 17), substr(hex, 21)),
    name || ' (' || scopes || coalesce('; queues ' || queues, '') || ')'
FROM (SELECT *, lower(hex(id)) AS hex FROM stanchion_web_keys) WHERE revoked_at_us IS NULL AND (expires_at_us IS NULL OR expires_at_us > ?1)
UNION ALL
SELECT 'passwords', email, name || ' (' || role || ')' FROM stanchion_web_people
WHERE coalesce(password_hash, oidc_subject) IS NOT NULL AND process_tag IS NULL AND removed_at_us IS NULL AND role_group IS NULL
UNION ALL
SELECT 'members', email, name || ' (' || role || ' by the group ' || role_group || ')' FROM stanchion_web_people
WHERE role_group IS NOT NULL AND removed_at_us IS NULL
UNION ALL
SELECT 'mitigations', entry ->> '$.action.start.name', 'for ' || ((ends_at_us - ?1) / 1000000) || ' more seconds'
FROM newest WHERE entry ->> '$.action.start.name' IS NOT NULL
UNION ALL
SELECT 'reservations', state, count(*) || ' not expired'
FROM stanchion_stock_reservations WHERE state = 'held' AND expires_at_us > ?1 GROUP BY state
UNION ALL
SELECT 'orders', state, count(*) || ' not shipped; may have shipped or been canceled since'
FROM stanchion_stock_reservations WHERE state = 'confirmed' GROUP BY state
UNION ALL
SELECT 'jobs', kind, count(*) || ' unfinished in the queue ' || queue FROM stanchion_jobs_jobs WHERE kind <> ?2 GROUP BY queue, kind
UNION ALL
SELECT 'schedules', name, 'of ' || coalesce(producer, 'the configuration') || '; can repeat a run' FROM stanchion_jobs_schedules
UNION ALL
SELECT 'actions', a.kind, 'by ' || a.author_name || '; unfinished after ' || r.done || ' of ' || r.total || ' products'
FROM stanchion_catalog_runs AS r JOIN stanchion_catalog_actions AS a ON a.id = r.action_id WHERE r.phase <> 'finished'
UNION ALL
SELECT 'switches', entry ->> '$.action.set[0]', iif(entry ->> '$.action.set[1]', 'enabled', 'disabled')
FROM newest WHERE entry ->> '$.action.set[0]' IS NOT NULL
UNION ALL
SELECT 'limits', name, tokens || ' tokens in ' || (period_us / 1e6) || ' s' FROM stanchion_limiter_limits
UNION ALL
SELECT 'overrides', name, tokens || ' tokens in ' || (period_us / 1e6) || ' s for ' || key FROM stanchion_limiter_overrides
UNION ALL
SELECT 'webhooks', name, 'paused; continues with feed.gap and its waiting events' FROM stanchion_events_webhooks
