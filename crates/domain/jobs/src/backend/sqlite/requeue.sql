UPDATE stanchion_jobs_jobs
SET state = :state, run_at_us = coalesce(:run_at, run_at_us), failures = failures + :is_failure,
    lost_leases = lost_leases + :is_lost, alone = :is_crash OR (alone AND NOT :clears_input), lease = NULL, leased_until_us = NULL,
    group_limit = iif(:is_crash, :group_limit, group_limit), lone_losses = iif(:clears_input, 0, lone_losses + :is_lone_loss),
    started_at_us = NULL, group_size = 1, attempts = json_insert(
        CASE WHEN json_array_length(attempts) < 50 THEN attempts ELSE json_remove(attempts, '$[0]') END,
        '$[#]', json(:attempt)
    )
WHERE id = :id
