SELECT fence, state
FROM stanchion_events.subscriptions --? postgres
FROM stanchion_events_subscriptions --? !postgres
WHERE name = :name
