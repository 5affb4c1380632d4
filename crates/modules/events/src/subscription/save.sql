UPDATE stanchion_events.subscriptions --? postgres
UPDATE stanchion_events_subscriptions --? !postgres
SET state = :state,
    leased_until = now() + :lease_us::bigint * interval '1 microsecond' --? postgres
    leased_until_us = :now_us + :lease_us --? !postgres
WHERE name = :name AND fence = :fence AND holder = :holder
RETURNING fence, state
