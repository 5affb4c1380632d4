-- Ended entries are read for ten more minutes, so that servers can confirm them and give the next entry a greater id.
-- `least` accepts an end that someone has set to `infinity`.
SELECT e.entry, (extract(epoch FROM least(e.ends_at, '9999-12-31Z') - now()) * 1000000)::bigint
FROM stanchion_guard.entries AS e
WHERE e.ends_at > now() - interval '10 minutes'
  AND NOT EXISTS (SELECT FROM stanchion_guard.entries AS newer WHERE newer.subject = e.subject AND newer.id > e.id)
ORDER BY e.ends_at DESC
LIMIT 2000
