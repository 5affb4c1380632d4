# Alerts for jobs. Every server exports the queue gauges for the whole database, so the rules use the maximum over all servers.
# Replace `owner` with your team, and the host in `runbook_url` with that of your handbook (`cargo xtask book`).
groups:
  - name: stanchion-jobs
    rules:
      - alert: JobsWaitTooLong
        # Waiting for a queue's rate counts too. If such a queue is meant to have a long backlog, give it a threshold of its own.
        expr: max by (queue) (stanchion_jobs_oldest_age_seconds) > 300
        for: 5m
        labels: {severity: page, owner: backend}
        annotations:
          summary: The oldest job of {{ $labels.queue }} has waited for {{ $value | humanizeDuration }}
          runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-wait-too-long

      - alert: JobsNotProcessed
        # A queue with a rate can have a backlog and no running job at every scrape, so the last expression looks for ended attempts.
        expr: (max by (queue) (sum by (instance, queue) (stanchion_jobs_backlog)) > 0) unless (max by (queue) (sum by (instance, queue) (stanchion_jobs_in_flight)) > 0) unless (sum by (queue) (increase(stanchion_jobs_attempts_total[2m])) > 0)
        for: 5m
        labels: {severity: page, owner: backend}
        annotations:
          summary: "{{ $value }} jobs of {{ $labels.queue }} wait and none is running"
          runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-wait-and-none-is-running

      - alert: JobsBlockedTooLong
        expr: max by (queue) (stanchion_jobs_blocking_seconds) > 1800
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: A job of {{ $labels.queue }} has blocked others with its concurrency key for {{ $value | humanizeDuration }}
          runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-are-blocked

      - alert: JobsWaitListTooLong
        # The wait list of a stuck key is old too, but `JobsBlockedTooLong` reports that.
        expr: (max by (queue) (stanchion_jobs_oldest_blocked_age_seconds) > 1800) unless (max by (queue) (stanchion_jobs_blocking_seconds) > 1800)
        for: 5m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: A job of {{ $labels.queue }} has waited for other jobs or its concurrency key for {{ $value | humanizeDuration }}
          runbook_url: https://stanchion.example/handbook/job-operations.html#a-wait-list-is-too-long

      - alert: JobsDeadLetters
        # increase() ignores the first value of a new counter, so the second expression covers it. The last one leaves invalid
        # messages to `SourceMessagesInvalid`, which names their source.
        expr: (sum by (queue, reason) (increase(stanchion_jobs_dead_total[15m])) > 0 or sum by (queue, reason) (stanchion_jobs_dead_total unless stanchion_jobs_dead_total offset 15m) > 0) unless on (queue, reason) stanchion_jobs_dead_total{queue="stanchion.events", reason="permanent"}
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: Jobs of {{ $labels.queue }} became dead letters ({{ $labels.reason }})
          runbook_url: https://stanchion.example/handbook/job-operations.html#dead-letters

      - alert: JobsRetrying
        # In the queue `images` some retries are normal, because a file waits for its product for up to a day.
        expr: max by (queue) (sum by (instance, queue) (stanchion_jobs_retrying{queue!="images"})) > 0 or max by (queue) (sum by (instance, queue) (stanchion_jobs_retrying{queue="images"})) > 100
        for: 30m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $value }} jobs of {{ $labels.queue }} wait for a retry"
          runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-are-retried

      - alert: JobsDeadLettersRemain
        expr: max by (queue) (sum by (instance, queue) (stanchion_jobs_dead_letters)) > 0
        for: 1d
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $value }} jobs of {{ $labels.queue }} are still dead letters"
          runbook_url: https://stanchion.example/handbook/job-operations.html#dead-letters

      - alert: JobsLeasesLost
        # increase() ignores the first value of a new counter, so the second expression covers it.
        expr: sum by (queue) (increase(stanchion_jobs_lease_losses_total{seen_by="rescuer"}[10m])) > 5 or sum by (queue) (stanchion_jobs_lease_losses_total{seen_by="rescuer"} unless stanchion_jobs_lease_losses_total{seen_by="rescuer"} offset 10m) > 5
        for: 1m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} leases of {{ $labels.queue }} expired within 10 minutes"
          runbook_url: https://stanchion.example/handbook/job-operations.html#leases-expire

      - alert: JobsParked
        expr: max by (queue) (sum by (instance, queue) (stanchion_jobs_parked)) > 0
        for: 15m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $value }} jobs of {{ $labels.queue }} are parked"
          runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-are-parked

      - alert: JobsWorkersDie
        expr: sum by (instance) (increase(stanchion_jobs_worker_deaths_total[10m])) > 3
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} worker processes of {{ $labels.instance }} died within 10 minutes"
          runbook_url: https://stanchion.example/handbook/job-operations.html#workers-die

      - alert: JobsNoWorkers
        expr: (sum by (instance) (stanchion_jobs_workers{state="wanted"}) > 0) unless (sum by (instance) (stanchion_jobs_workers{state="running"}) > 0)
        for: 2m
        labels: {severity: page, owner: backend}
        annotations:
          summary: "{{ $labels.instance }} wants {{ $value }} workers and none is running"
          runbook_url: https://stanchion.example/handbook/job-operations.html#workers-die
