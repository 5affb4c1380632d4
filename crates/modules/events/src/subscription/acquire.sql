-- A lease that is longer than any that is granted was written while the clock was ahead.
UPDATE stanchion_events.subscriptions --? postgres
UPDATE stanchion_events_subscriptions --? !postgres
SET holder = :holder, fence = fence + 1,
    leased_until = now() + :lease_us::bigint * interval '1 microsecond' --? postgres
    leased_until_us = :now_us + :lease_us --? !postgres
WHERE name = :name AND (
    holder = :holder
    OR leased_until NOT BETWEEN now() AND now() + interval '1 minute' --? postgres
    OR leased_until_us NOT BETWEEN :now_us AND :now_us + 60000000 --? !postgres
)
RETURNING fence, state
