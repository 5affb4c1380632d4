-- The session with the oldest transaction among those that block the session $1. Its query is left
-- out, because it can contain data. For another role's session, the state and the age are visible
-- only with `pg_read_all_stats`.
SELECT blocker.pid, format('session %s (%s)', blocker.pid, concat_ws(', ',
    nullif(blocker.backend_type, 'client backend'),
    'application ' || quote_literal(nullif(blocker.application_name, '')),
    'user ' || quote_literal(blocker.usename),
    blocker.state,
    'transaction open for ' || extract(epoch FROM clock_timestamp() - blocker.xact_start)::bigint || ' s'))
FROM pg_stat_activity AS blocker
WHERE blocker.pid IN (SELECT unnest(pg_blocking_pids(pid)) FROM pg_stat_activity WHERE pid = $1 AND wait_event_type = 'Lock')
ORDER BY blocker.xact_start NULLS FIRST, blocker.pid
LIMIT 1
