-- The id of an event starts with its time. Release 0.4 put the database's incarnation there, and may
-- already have sent the entries that are in the feed now, so those keep their ids.
UPDATE stanchion_events_webhooks
SET state = json_set(
    state, '$.former_ids', json_object('incarnation', state -> '$.cursor.position.incarnation', 'until_us', newest.at_us)
)
FROM (SELECT max(at_us) AS at_us FROM (SELECT at_us FROM stanchion_store_feed ORDER BY seq DESC LIMIT 1000)) AS newest
WHERE newest.at_us IS NOT NULL AND json_valid(state);
