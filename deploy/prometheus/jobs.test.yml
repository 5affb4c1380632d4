# promtool test rules deploy/prometheus/jobs.test.yml
rule_files: [jobs.rules.yml]
evaluation_interval: 1m

tests:
  - name: a queue with working workers raises no alert
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_oldest_age_seconds{instance="a", queue="mail", priority="4"}', values: '2x60'}
      - {series: 'stanchion_jobs_backlog{instance="a", queue="mail", priority="4"}', values: '40x60'}
      - {series: 'stanchion_jobs_in_flight{instance="a", queue="mail", priority="4"}', values: '8x60'}
      - {series: 'stanchion_jobs_parked{instance="a", queue="mail", priority="4"}', values: '0x60'}
      - {series: 'stanchion_jobs_dead_total{instance="a", queue="mail", reason="error"}', values: '7x60'}
      - {series: 'stanchion_jobs_lease_losses_total{instance="a", queue="mail", seen_by="rescuer"}', values: '3x60'}
      - {series: 'stanchion_jobs_worker_deaths_total{instance="a", outcome="died"}', values: '2x60'}
      - {series: 'stanchion_jobs_workers{instance="a", state="wanted"}', values: '2x60'}
      - {series: 'stanchion_jobs_workers{instance="a", state="running"}', values: '1x60'}
    alert_rule_test:
      - {eval_time: 40m, alertname: JobsWaitTooLong}
      - {eval_time: 40m, alertname: JobsNotProcessed}
      - {eval_time: 40m, alertname: JobsDeadLetters}
      - {eval_time: 40m, alertname: JobsLeasesLost}
      - {eval_time: 40m, alertname: JobsParked}
      - {eval_time: 40m, alertname: JobsWorkersDie}
      - {eval_time: 40m, alertname: JobsNoWorkers}

  - name: a job that waits too long raises one alert, although two servers export it
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_oldest_age_seconds{instance="a", queue="mail", priority="4"}', values: '0+60x20'}
      - {series: 'stanchion_jobs_oldest_age_seconds{instance="b", queue="mail", priority="4"}', values: '0+60x20'}
    alert_rule_test:
      # The age exceeds 300 s from the sixth minute on, and the alert needs five minutes more.
      - {eval_time: 10m, alertname: JobsWaitTooLong}
      - eval_time: 11m
        alertname: JobsWaitTooLong
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, queue: mail}
            exp_annotations:
              summary: The oldest job of mail has waited for 11m 0s
              runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-wait-too-long

  - name: a backlog without running jobs raises an alert, and one running job ends it
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_backlog{instance="a", queue="mail", priority="4"}', values: '3x20'}
      - {series: 'stanchion_jobs_backlog{instance="a", queue="mail", priority="0"}', values: '2x20'}
      - {series: 'stanchion_jobs_in_flight{instance="a", queue="mail", priority="4"}', values: '0x20'}
      - {series: 'stanchion_jobs_in_flight{instance="a", queue="mail", priority="0"}', values: '0x10 1x10'}
      # An idle queue raises no alert.
      - {series: 'stanchion_jobs_backlog{instance="a", queue="idle", priority="4"}', values: '0x20'}
      - {series: 'stanchion_jobs_in_flight{instance="a", queue="idle", priority="4"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: JobsNotProcessed}
      - eval_time: 6m
        alertname: JobsNotProcessed
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, queue: mail}
            exp_annotations:
              summary: 5 jobs of mail wait and none is running
              runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-wait-and-none-is-running
      - {eval_time: 12m, alertname: JobsNotProcessed}

  - name: a queue that only waits for its rate raises no alert until its jobs stop ending
    interval: 30s
    input_series:
      - {series: 'stanchion_jobs_backlog{instance="a", queue="labels", priority="4"}', values: '50x80'}
      - {series: 'stanchion_jobs_in_flight{instance="a", queue="labels", priority="4"}', values: '0x80'}
      # One job ends every five minutes, the last one after 20 minutes.
      - {series: 'stanchion_jobs_attempts_total{instance="b", queue="labels", failed="false"}', values: '1x9 2x9 3x9 4x9 5x40'}
      - {series: 'stanchion_jobs_attempts_total{instance="b", queue="mail", failed="false"}', values: '0+9x80'}
    alert_rule_test:
      - {eval_time: 9m, alertname: JobsNotProcessed}
      - {eval_time: 19m, alertname: JobsNotProcessed}
      - {eval_time: 26m, alertname: JobsNotProcessed}
      - eval_time: 27m
        alertname: JobsNotProcessed
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, queue: labels}
            exp_annotations:
              summary: 50 jobs of labels wait and none is running
              runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-wait-and-none-is-running

  - name: a stuck concurrency key raises one alert, and a long wait list that keeps moving raises another
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_blocking_seconds{instance="a", queue="erp", priority="4"}', values: '0+60x37 0x8'}
      - {series: 'stanchion_jobs_blocking_seconds{instance="b", queue="erp", priority="4"}', values: '0+60x37 0x8'}
      - {series: 'stanchion_jobs_blocked{instance="a", queue="exports", priority="4"}', values: '10000x45'}
      - {series: 'stanchion_jobs_blocking_seconds{instance="a", queue="exports", priority="4"}', values: '3x45'}
      - {series: 'stanchion_jobs_oldest_blocked_age_seconds{instance="a", queue="erp", priority="4"}', values: '0+60x37 0x8'}
      - {series: 'stanchion_jobs_oldest_blocked_age_seconds{instance="a", queue="exports", priority="4"}', values: '0+60x40 0x5'}
    alert_rule_test:
      - {eval_time: 30m, alertname: JobsBlockedTooLong}
      - eval_time: 31m
        alertname: JobsBlockedTooLong
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: erp}
            exp_annotations:
              summary: A job of erp has blocked others with its concurrency key for 31m 0s
              runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-are-blocked
      - {eval_time: 38m, alertname: JobsBlockedTooLong}
      - {eval_time: 35m, alertname: JobsWaitListTooLong}
      - eval_time: 36m
        alertname: JobsWaitListTooLong
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: exports}
            exp_annotations:
              summary: A job of exports has waited for other jobs or its concurrency key for 36m 0s
              runbook_url: https://stanchion.example/handbook/job-operations.html#a-wait-list-is-too-long
      - {eval_time: 41m, alertname: JobsWaitListTooLong}

  - name: the first dead letter of a queue raises an alert, and a later one raises another
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_dead_total{instance="a", queue="mail", reason="permanent"}', values: '_x5 1x39 2x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: JobsDeadLetters}
      - eval_time: 6m
        alertname: JobsDeadLetters
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: mail, reason: permanent}
            exp_annotations: &permanent
              summary: Jobs of mail became dead letters (permanent)
              runbook_url: https://stanchion.example/handbook/job-operations.html#dead-letters
      - {eval_time: 30m, alertname: JobsDeadLetters}
      - eval_time: 50m
        alertname: JobsDeadLetters
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: mail, reason: permanent}
            exp_annotations: *permanent

  - name: repeated lease losses raise an alert, and are counted once although the holder reports them too
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_lease_losses_total{instance="a", queue="mail", seen_by="rescuer"}', values: '0+1x30'}
      - {series: 'stanchion_jobs_lease_losses_total{instance="a", queue="renditions", seen_by="holder"}', values: '0+1x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: JobsLeasesLost
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: mail}
            exp_annotations:
              summary: 10 leases of mail expired within 10 minutes
              runbook_url: https://stanchion.example/handbook/job-operations.html#leases-expire

  - name: many lease losses at once raise an alert for ten minutes, even if they are the first ones
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_lease_losses_total{instance="a", queue="mail", seen_by="rescuer"}', values: '_x5 100x30'}
      - {series: 'stanchion_jobs_lease_losses_total{instance="a", queue="letters", seen_by="rescuer"}', values: '_x5 5x30'}
      - {series: 'stanchion_jobs_lease_losses_total{instance="a", queue="renditions", seen_by="holder"}', values: '_x5 100x30'}
    alert_rule_test:
      - {eval_time: 5m, alertname: JobsLeasesLost}
      - eval_time: 7m
        alertname: JobsLeasesLost
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: mail}
            exp_annotations:
              summary: 100 leases of mail expired within 10 minutes
              runbook_url: https://stanchion.example/handbook/job-operations.html#leases-expire
      - {eval_time: 16m, alertname: JobsLeasesLost}

  - name: jobs that stay parked raise an alert
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_parked{instance="a", queue="mail", priority="4"}', values: '2x30'}
    alert_rule_test:
      - {eval_time: 14m, alertname: JobsParked}
      - eval_time: 15m
        alertname: JobsParked
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: mail}
            exp_annotations:
              summary: 2 jobs of mail are parked
              runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-are-parked

  - name: repeated deaths of workers raise an alert, whatever the cause
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_worker_deaths_total{instance="a", outcome="died"}', values: '0+0.25x30'}
      - {series: 'stanchion_jobs_worker_deaths_total{instance="a", outcome="killed"}', values: '0+0.25x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: JobsWorkersDie
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, instance: a}
            exp_annotations:
              summary: 5 worker processes of a died within 10 minutes
              runbook_url: https://stanchion.example/handbook/job-operations.html#workers-die

  - name: a supervisor whose workers cannot start raises an alert
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_workers{instance="a", state="wanted"}', values: '2x10'}
      - {series: 'stanchion_jobs_workers{instance="a", state="running"}', values: '0x10'}
      - {series: 'stanchion_jobs_workers{instance="b", state="wanted"}', values: '0x10'}
      - {series: 'stanchion_jobs_workers{instance="b", state="running"}', values: '0x10'}
    alert_rule_test:
      - {eval_time: 1m, alertname: JobsNoWorkers}
      - eval_time: 3m
        alertname: JobsNoWorkers
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, instance: a}
            exp_annotations:
              summary: a wants 2 workers and none is running
              runbook_url: https://stanchion.example/handbook/job-operations.html#workers-die

  - name: jobs that wait for a retry raise an alert for their queue only
    interval: 4m
    input_series:
      - {series: 'stanchion_jobs_retrying{instance="a", queue="mail", priority="4"}', values: '2x360'}
      - {series: 'stanchion_jobs_retrying{instance="a", queue="renditions", priority="4"}', values: '0x360'}
    alert_rule_test:
      - {eval_time: 29m, alertname: JobsRetrying}
      - eval_time: 30m
        alertname: JobsRetrying
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: mail}
            exp_annotations:
              summary: 2 jobs of mail wait for a retry
              runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-are-retried

  - name: jobs that are still dead letters raise an alert for their queue only
    interval: 4m
    input_series:
      - {series: 'stanchion_jobs_dead_letters{instance="a", queue="mail", priority="4"}', values: '2x360'}
      - {series: 'stanchion_jobs_dead_letters{instance="a", queue="renditions", priority="4"}', values: '0x360'}
    alert_rule_test:
      - {eval_time: 23h, alertname: JobsDeadLettersRemain}
      - eval_time: 1d
        alertname: JobsDeadLettersRemain
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: mail}
            exp_annotations:
              summary: 2 jobs of mail are still dead letters
              runbook_url: https://stanchion.example/handbook/job-operations.html#dead-letters

  - name: a few files that wait for their product raise no alert, and many do
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_retrying{instance="a", queue="images", priority="4"}', values: '100x60 101x40'}
      - {series: 'stanchion_jobs_retrying{instance="b", queue="images", priority="4"}', values: '100x60 101x40'}
    alert_rule_test:
      - {eval_time: 60m, alertname: JobsRetrying}
      - eval_time: 91m
        alertname: JobsRetrying
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: images}
            exp_annotations:
              summary: 101 jobs of images wait for a retry
              runbook_url: https://stanchion.example/handbook/job-operations.html#jobs-are-retried

  - name: an undeliverable event raises the alert on dead letters, and an invalid message does not
    interval: 1m
    input_series:
      - {series: 'stanchion_jobs_dead_total{instance="a", queue="stanchion.events", reason="permanent"}', values: '1+1x30'}
      - {series: 'stanchion_jobs_dead_total{instance="a", queue="stanchion.events", reason="error"}', values: '1+1x30'}
    alert_rule_test:
      - eval_time: 20m
        alertname: JobsDeadLetters
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, queue: stanchion.events, reason: error}
            exp_annotations:
              summary: Jobs of stanchion.events became dead letters (error)
              runbook_url: https://stanchion.example/handbook/job-operations.html#dead-letters
