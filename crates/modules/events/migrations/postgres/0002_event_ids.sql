-- The id of an event starts with its time. Release 0.4 put the database's incarnation there, and may
-- already have sent the entries that are in the feed now, so those keep their ids.
UPDATE stanchion_events.webhooks
SET state = format(
    '{"former_ids":{"incarnation":%s,"until_us":%s},%s',
    substring(state FROM '"incarnation":([0-9]+)'), (extract(epoch FROM newest.at) * 1000000)::bigint, substr(state, 2)
)
FROM (SELECT max(at) AS at FROM (SELECT at FROM stanchion_store.feed ORDER BY seq DESC LIMIT 1000) AS recent) AS newest
WHERE newest.at IS NOT NULL AND state ~ '^[{].*"incarnation":[0-9]';
