-- Ended entries are read for ten more minutes, so that servers can confirm them and give the next entry a greater id.
SELECT e.entry, (extract(epoch FROM e.ends_at - now()) * 1000000)::bigint
FROM stanchion_guard.entries AS e
WHERE e.ends_at > now() - interval '10 minutes'
  AND NOT EXISTS (SELECT FROM stanchion_guard.entries AS newer WHERE newer.subject = e.subject AND newer.id > e.id)
ORDER BY e.ends_at DESC
LIMIT 2000
