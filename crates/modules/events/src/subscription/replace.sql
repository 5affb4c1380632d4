-- The lease stays, so that no other server starts before the holder has noticed the new fence.
UPDATE stanchion_events.subscriptions --? postgres
UPDATE stanchion_events_subscriptions --? !postgres
SET state = :state, fence = fence + 1
WHERE name = :name
RETURNING fence, state
