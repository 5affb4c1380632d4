INSERT INTO stanchion_web.audit_log (id, occurred_at, action, actor, actor_name, address, target, target_name, details)
VALUES (
    greatest((SELECT max(id) + 1 FROM stanchion_web.audit_log), (extract(epoch FROM clock_timestamp()) * 1000000)::bigint), --? postgres
    max((SELECT coalesce(max(id), 0) + 1 FROM stanchion_web.audit_log), now()), --? !postgres
    coalesce(timestamptz 'epoch' + $1 * interval '1 microsecond', clock_timestamp()),
    $2, $3, $4, $5, $6, $7, $8
)
