INSERT INTO stanchion_events.subscriptions (name, state) --? postgres
INSERT INTO stanchion_events_subscriptions (name, state) --? !postgres
VALUES (:name, :state)
ON CONFLICT (name) DO NOTHING
RETURNING fence, state
