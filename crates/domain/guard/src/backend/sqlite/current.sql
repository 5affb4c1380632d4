-- Ended entries are read for ten more minutes, so that servers can confirm them and give the next entry a greater id.
SELECT e.entry, e.ends_at_us - ?1
FROM stanchion_guard_entries AS e
WHERE e.ends_at_us > ?1 - 600000000
  AND NOT EXISTS (SELECT 1 FROM stanchion_guard_entries AS newer WHERE newer.subject = e.subject AND newer.id > e.id)
ORDER BY e.ends_at_us DESC
LIMIT 2000
