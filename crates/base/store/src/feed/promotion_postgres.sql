-- Records whether the timeline $1 continues $2 without loss ($3). A doubt overrules a confirmation,
-- whichever comes first.
INSERT INTO stanchion_store.timelines (timeline, history)
SELECT $1, CASE
    WHEN $3 THEN coalesce((SELECT history FROM stanchion_store.timelines WHERE timeline = $2), $2)
    WHEN $1 > $2 COLLATE "C" THEN $1
    -- A previous primary is in use again. Its successor may have continued its history, so it needs
    -- a new one.
    ELSE $1 || ' after ' || $2
END
-- The new primary may have no standby yet, and the feed must not wait for one.
FROM set_config('synchronous_commit', 'local', true)
ON CONFLICT (timeline) DO UPDATE SET history = excluded.history WHERE NOT $3
