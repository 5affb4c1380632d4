# promtool test rules deploy/prometheus/service.test.yml
rule_files: [service.rules.yml]
evaluation_interval: 1m

tests:
  - name: a healthy service raises no alert
    interval: 1m
    input_series:
      - {series: 'stanchion_build_info{instance="a", version="0.1.0"}', values: '1x90'}
      - {series: 'stanchion_http_requests_total{instance="a", route="/readyz", status="200"}', values: '0+12x90'}
      # A server that starts is not ready for some probes.
      - {series: 'stanchion_http_requests_total{instance="a", route="/readyz", status="503"}', values: '0+2x90'}
      - {series: 'stanchion_http_requests_total{instance="a", route="/v1/products", status="200"}', values: '0+6000x90'}
      - {series: 'stanchion_http_requests_total{instance="a", route="/v1/products", status="503"}', values: '0+60x90'}
      - {series: 'stanchion_http_requests_total{instance="a", route="/v1/products", status="507"}', values: '3x90'}
      - {series: 'stanchion_http_request_duration_seconds_bucket{instance="a", route="/v1/products", le="1.0"}', values: '0+6000x90'}
      - {series: 'stanchion_http_request_duration_seconds_bucket{instance="a", route="/v1/products", le="+Inf"}', values: '0+6000x90'}
      # A worker over HTTP waits for its next job.
      - {series: 'stanchion_http_request_duration_seconds_bucket{instance="a", route="/v1/queues/{queue}/claim", le="1.0"}', values: '0x90'}
      - {series: 'stanchion_http_request_duration_seconds_bucket{instance="a", route="/v1/queues/{queue}/claim", le="10.0"}', values: '0+6000x90'}
      - {series: 'stanchion_http_request_duration_seconds_bucket{instance="a", route="/v1/queues/{queue}/claim", le="+Inf"}', values: '0+6000x90'}
      - {series: 'stanchion_dependency_up{instance="a", dependency="database"}', values: '1x90'}
      - {series: 'stanchion_dependency_up{instance="a", dependency="redis"}', values: '1x90'}
      - {series: 'stanchion_db_pool_wait_seconds_bucket{instance="a", lane="postgres", le="0.1"}', values: '0+6000x90'}
      - {series: 'stanchion_db_pool_wait_seconds_bucket{instance="a", lane="postgres", le="+Inf"}', values: '0+6000x90'}
      - {series: 'stanchion_feed_lag_seconds{instance="a", consumer="keys"}', values: '0.3x90'}
      - {series: 'stanchion_disk_available_bytes{instance="a", directory="database"}', values: '2e9x90'}
      - {series: 'stanchion_disk_size_bytes{instance="a", directory="database"}', values: '1e10x90'}
      - {series: 'stanchion_tls_certificate_expiry_timestamp_seconds{instance="a"}', values: '2592000x90'}
      - {series: 'stanchion_panics_total{instance="a"}', values: '2x90'}
      # A failover of PostgreSQL.
      - {series: 'stanchion_db_faults_total{instance="a", fault="read_only"}', values: '0x78 20x12'}
      - {series: 'stanchion_db_faults_total{instance="a", fault="damaged"}', values: '0x90'}
    alert_rule_test:
      - {eval_time: 80m, alertname: NoServer}
      - {eval_time: 80m, alertname: NoReadyServer}
      - {eval_time: 80m, alertname: RequestsFail}
      - {eval_time: 80m, alertname: RequestsSlow}
      - {eval_time: 80m, alertname: DatabaseUnreachable}
      - {eval_time: 80m, alertname: DependencyUnreachable}
      - {eval_time: 80m, alertname: ConnectionsScarce}
      - {eval_time: 80m, alertname: FeedDelayed}
      - {eval_time: 80m, alertname: DiskAlmostFull}
      - {eval_time: 80m, alertname: StorageFull}
      - {eval_time: 80m, alertname: WritesFail}
      - {eval_time: 80m, alertname: DatabaseDamaged}
      - {eval_time: 80m, alertname: CertificateExpires}
      - {eval_time: 80m, alertname: TasksPanic}

  - name: an alert is raised if all servers have disappeared
    interval: 1m
    input_series:
      - {series: 'stanchion_build_info{instance="a", version="0.1.0"}', values: '1x10 stale'}
      - {series: 'stanchion_build_info{instance="b", version="0.1.0"}', values: '1x20 stale'}
    alert_rule_test:
      - {eval_time: 15m, alertname: NoServer}
      - {eval_time: 22m, alertname: NoServer}
      - eval_time: 24m
        alertname: NoServer
        exp_alerts:
          - exp_labels: {severity: page, owner: backend}
            exp_annotations:
              summary: Prometheus can scrape no server
              runbook_url: https://stanchion.example/handbook/operations.html#no-server-is-ready

  - name: an alert is raised if the last ready server fails its probes
    interval: 1m
    input_series:
      - {series: 'stanchion_http_requests_total{instance="a", route="/readyz", status="200"}', values: '0+12x10 120x20'}
      - {series: 'stanchion_http_requests_total{instance="a", route="/readyz", status="503"}', values: '_x10 0+12x20'}
      - {series: 'stanchion_http_requests_total{instance="b", route="/readyz", status="200"}', values: '0+12x15 180x15'}
      - {series: 'stanchion_http_requests_total{instance="b", route="/readyz", status="503"}', values: '_x15 0+12x15'}
    alert_rule_test:
      - {eval_time: 14m, alertname: NoReadyServer}
      - eval_time: 20m
        alertname: NoReadyServer
        exp_alerts:
          - exp_labels: {severity: page, owner: backend}
            exp_annotations:
              summary: 48 readiness probes failed within 2 minutes, and none succeeded
              runbook_url: https://stanchion.example/handbook/operations.html#no-server-is-ready

  - name: failing requests raise an alert, except for a few at night
    interval: 1m
    input_series:
      - {series: 'stanchion_http_requests_total{instance="a", route="/v1/products", status="200"}', values: '0+2x30 60+540x30'}
      - {series: 'stanchion_http_requests_total{instance="a", route="/v1/products", status="500"}', values: '0+1x30 30+60x30'}
    alert_rule_test:
      - {eval_time: 25m, alertname: RequestsFail}
      - eval_time: 50m
        alertname: RequestsFail
        exp_alerts:
          - exp_labels: {severity: page, owner: backend}
            exp_annotations:
              summary: 10% of all requests fail
              runbook_url: https://stanchion.example/handbook/operations.html#requests-fail-look-here-first

  - name: slow requests raise an alert after ten minutes
    interval: 1m
    input_series:
      - {series: 'stanchion_http_request_duration_seconds_bucket{instance="a", route="/v1/products", le="1.0"}', values: '0+90x30'}
      - {series: 'stanchion_http_request_duration_seconds_bucket{instance="a", route="/v1/products", le="2.5"}', values: '0+100x30'}
      - {series: 'stanchion_http_request_duration_seconds_bucket{instance="a", route="/v1/products", le="+Inf"}', values: '0+100x30'}
    alert_rule_test:
      - {eval_time: 9m, alertname: RequestsSlow}
      - eval_time: 20m
        alertname: RequestsSlow
        exp_alerts:
          - exp_labels: {severity: page, owner: backend}
            exp_annotations:
              summary: One of a hundred requests takes longer than 2.35s
              runbook_url: https://stanchion.example/handbook/operations.html#requests-are-slow

  - name: each server reports its own dependencies
    interval: 1m
    input_series:
      - {series: 'stanchion_dependency_up{instance="a", dependency="database"}', values: '1x5 0x20'}
      - {series: 'stanchion_dependency_up{instance="b", dependency="database"}', values: '1x25'}
      - {series: 'stanchion_dependency_up{instance="b", dependency="redis"}', values: '1x5 0x20'}
    alert_rule_test:
      - {eval_time: 5m, alertname: DatabaseUnreachable}
      - eval_time: 8m
        alertname: DatabaseUnreachable
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, instance: a}
            exp_annotations:
              summary: a cannot reach the database
              runbook_url: https://stanchion.example/handbook/operations.html#the-database-is-unreachable
      - {eval_time: 8m, alertname: DependencyUnreachable}
      - eval_time: 12m
        alertname: DependencyUnreachable
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, instance: b, dependency: redis}
            exp_annotations:
              summary: b cannot reach redis
              runbook_url: https://stanchion.example/handbook/operations.html#another-dependency-is-unreachable

  - name: failing checks raise an alert, unlike denials and a short failover
    interval: 1m
    input_series:
      - {series: 'stanchion_limiter_decisions_total{limit="logins", outcome="failed"}', values: '0+5x20'}
      - {series: 'stanchion_limiter_decisions_total{limit="mails", outcome="denied"}', values: '0+5x20'}
      - {series: 'stanchion_limiter_decisions_total{limit="mails", outcome="failed"}', values: '0x6 50x13'}
    alert_rule_test:
      - eval_time: 8m
        alertname: LimitChecksFailing
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, limit: logins}
            exp_annotations:
              summary: Checks of the rate limit logins are failing
              runbook_url: https://stanchion.example/handbook/operations.html#rate-limit-checks-are-failing

  - name: a full pool of one server raises an alert
    interval: 1m
    input_series:
      - {series: 'stanchion_db_pool_wait_seconds_bucket{instance="a", lane="postgres", le="0.5"}', values: '0+90x30'}
      - {series: 'stanchion_db_pool_wait_seconds_bucket{instance="a", lane="postgres", le="1.0"}', values: '0+100x30'}
      - {series: 'stanchion_db_pool_wait_seconds_bucket{instance="a", lane="postgres", le="+Inf"}', values: '0+100x30'}
      - {series: 'stanchion_db_pool_wait_seconds_bucket{instance="b", lane="postgres", le="0.5"}', values: '0+9000x30'}
      - {series: 'stanchion_db_pool_wait_seconds_bucket{instance="b", lane="postgres", le="1.0"}', values: '0+9000x30'}
      - {series: 'stanchion_db_pool_wait_seconds_bucket{instance="b", lane="postgres", le="+Inf"}', values: '0+9000x30'}
    alert_rule_test:
      - {eval_time: 4m, alertname: ConnectionsScarce}
      - eval_time: 10m
        alertname: ConnectionsScarce
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, instance: a, lane: postgres}
            exp_annotations:
              summary: Statements on a wait 950ms for a connection (postgres)
              runbook_url: https://stanchion.example/handbook/operations.html#connections-are-scarce

  - name: a consumer that does not catch up raises an alert
    interval: 1m
    input_series:
      - {series: 'stanchion_feed_lag_seconds{instance="a", consumer="keys"}', values: '0x5 8x20'}
    alert_rule_test:
      - {eval_time: 6m, alertname: FeedDelayed}
      - eval_time: 10m
        alertname: FeedDelayed
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, instance: a, consumer: keys}
            exp_annotations:
              summary: a reads changes 8s late (keys)
              runbook_url: https://stanchion.example/handbook/operations.html#the-change-feed-is-delayed

  - name: a cached product that is older than the database raises an alert
    interval: 1m
    input_series:
      - {series: 'stanchion_cache_audits_total{instance="a", outcome="current"}', values: '0+5x40'}
      - {series: 'stanchion_cache_audits_total{instance="a", outcome="stale"}', values: '0x10 1x30'}
    alert_rule_test:
      - {eval_time: 9m, alertname: CacheOutdated}
      - eval_time: 20m
        alertname: CacheOutdated
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, instance: a}
            exp_annotations:
              summary: "a returned outdated products: 1 samples differ from the database within 15 minutes"
              runbook_url: https://stanchion.example/handbook/operations.html#cached-products-are-outdated

  - name: unreadable products raise one alert until they are repaired
    interval: 1m
    input_series:
      - {series: 'stanchion_catalog_unreadable_products{instance="a"}', values: '0x10 2x10 0x10'}
      - {series: 'stanchion_catalog_unreadable_products{instance="b"}', values: '0x10 1x10 0x10'}
    alert_rule_test:
      - {eval_time: 9m, alertname: ProductsUnreadable}
      - eval_time: 15m
        alertname: ProductsUnreadable
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend}
            exp_annotations:
              summary: Shoppers cannot see 2 products, because their rows are unreadable
              runbook_url: https://stanchion.example/handbook/operations.html#a-product-is-unreadable
      - {eval_time: 25m, alertname: ProductsUnreadable}

  - name: a disk raises an alert before it is full, and again for the first write that fails
    interval: 1m
    input_series:
      - {series: 'stanchion_disk_available_bytes{instance="a", directory="database"}', values: '5e8x30'}
      - {series: 'stanchion_disk_size_bytes{instance="a", directory="database"}', values: '1e10x30'}
      - {series: 'stanchion_http_requests_total{instance="a", route="/v1/products", status="507"}', values: '_x20 1x10'}
    alert_rule_test:
      - {eval_time: 4m, alertname: DiskAlmostFull}
      - eval_time: 6m
        alertname: DiskAlmostFull
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, instance: a, directory: database}
            exp_annotations:
              summary: The disk of a with the directory `database` has 5% left
              runbook_url: https://stanchion.example/handbook/operations.html#the-disk-is-full
      - {eval_time: 19m, alertname: StorageFull}
      - eval_time: 22m
        alertname: StorageFull
        exp_alerts:
          - exp_labels: {severity: page, owner: backend}
            exp_annotations:
              summary: 1 writes found no space within 5 minutes
              runbook_url: https://stanchion.example/handbook/operations.html#the-disk-is-full

  - name: a database that rejects writes for minutes raises an alert
    interval: 1m
    input_series:
      - {series: 'stanchion_db_faults_total{instance="a", fault="read_only"}', values: '0x10 2+2x20'}
    alert_rule_test:
      - {eval_time: 12m, alertname: WritesFail}
      - eval_time: 20m
        alertname: WritesFail
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, instance: a, fault: read_only}
            exp_annotations:
              summary: "a cannot write to the database (read_only): 4 errors within 2 minutes"
              runbook_url: https://stanchion.example/handbook/operations.html#the-database-rejects-writes

  - name: damage in the database raises an alert at once
    interval: 1m
    input_series:
      - {series: 'stanchion_db_faults_total{instance="a", fault="damaged"}', values: '0x10 1x30'}
    alert_rule_test:
      - {eval_time: 9m, alertname: DatabaseDamaged}
      - eval_time: 12m
        alertname: DatabaseDamaged
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, instance: a}
            exp_annotations:
              summary: a has found damage in the database 1 times
              runbook_url: https://stanchion.example/handbook/operations.html#the-database-is-damaged

  - name: a certificate that was not renewed raises an alert two weeks before its end
    interval: 1m
    input_series:
      # The tests begin at the time 0, so this certificate expires after 14 days and 2 hours.
      - {series: 'stanchion_tls_certificate_expiry_timestamp_seconds{instance="a"}', values: '1216800x300'}
    alert_rule_test:
      - {eval_time: 170m, alertname: CertificateExpires}
      - eval_time: 240m
        alertname: CertificateExpires
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, instance: a}
            exp_annotations:
              summary: The certificate of a expires in 13d 22h 0m 0s
              runbook_url: https://stanchion.example/handbook/operations.html#the-certificate-expires

  - name: an alert is raised without a backup, and 26 hours after the last one
    interval: 5m
    input_series:
      - {series: 'stanchion_last_backup_timestamp_seconds{job="new", instance="a"}', values: '0x20'}
      # The tests begin at the time 0, so this backup is 25 hours old.
      - {series: 'stanchion_last_backup_timestamp_seconds{job="shop", instance="b"}', values: '-90000x20'}
    alert_rule_test:
      - {eval_time: 50m, alertname: NoBackup}
      - eval_time: 70m
        alertname: NoBackup
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, job: new}
            exp_annotations:
              summary: The database of new has no complete backup
              runbook_url: https://stanchion.example/handbook/operations.html#the-backup-is-overdue
      - {eval_time: 50m, alertname: BackupOverdue}
      - eval_time: 70m
        alertname: BackupOverdue
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, job: shop}
            exp_annotations:
              summary: The last complete backup of shop is 1d 2h 10m 0s old
              runbook_url: https://stanchion.example/handbook/operations.html#the-backup-is-overdue

  - name: a panic raises an alert for a quarter of an hour
    interval: 1m
    input_series:
      - {series: 'stanchion_panics_total{instance="a"}', values: '0x10 1x40'}
    alert_rule_test:
      - {eval_time: 9m, alertname: TasksPanic}
      - eval_time: 20m
        alertname: TasksPanic
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, instance: a}
            exp_annotations:
              summary: 1 panics on a within 15 minutes
              runbook_url: https://stanchion.example/handbook/operations.html#a-task-panicked
      - {eval_time: 40m, alertname: TasksPanic}

  - name: an open incident raises IncidentOpen until it ends
    interval: 1m
    input_series:
      - {series: 'stanchion_incidents_open{instance="a"}', values: '0x9 2x9 0x9'}
    alert_rule_test:
      - {eval_time: 10m, alertname: IncidentOpen}
      - eval_time: 12m
        alertname: IncidentOpen
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, instance: a}
            exp_annotations:
              summary: "a has open incidents: 2"
              runbook_url: https://stanchion.example/handbook/operations.html#an-incident-is-open
      - {eval_time: 22m, alertname: IncidentOpen}

  - name: a burn rate of 20 raises ErrorBudgetBurnsFast until the short window is healthy
    interval: 1m
    input_series:
      - {series: 'stanchion_http_requests_total{route="/v1/products", status="200"}', values: '0+990x140'}
      - {series: 'stanchion_http_requests_total{route="/v1/products", status="500"}', values: '0+10x90 900x49'}
      - {series: 'stanchion_http_request_duration_seconds_count{route="/v1/products"}', values: '0+1000x140'}
      - {series: 'stanchion_http_request_duration_seconds_bucket{route="/v1/products", le="0.25"}', values: '0+990x90 90100+1000x49'}
    alert_rule_test:
      - eval_time: 80m
        alertname: ErrorBudgetBurnsFast
        exp_alerts:
          - exp_labels: {severity: page, owner: backend}
            exp_annotations:
              summary: The error budget burns 20 times as fast as allowed
              runbook_url: https://stanchion.example/handbook/operations.html#the-error-budget-burns
      - {eval_time: 104m, alertname: ErrorBudgetBurnsFast}

  - name: an order of 15 days raises StanchionOrdersNotShipped once for all servers, until it ships
    interval: 1m
    input_series:
      - {series: 'stanchion_stock_oldest_unshipped_seconds{job="stanchion", instance="a"}', values: '1123200x19 1296000x19 3600x19'}
      - {series: 'stanchion_stock_oldest_unshipped_seconds{job="stanchion", instance="b"}', values: '1123200x19 1296000x19 3600x19'}
    alert_rule_test:
      - {eval_time: 19m, alertname: StanchionOrdersNotShipped}
      - eval_time: 35m
        alertname: StanchionOrdersNotShipped
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, job: stanchion}
            exp_annotations:
              summary: An order was confirmed 15 days ago and has not shipped
              runbook_url: https://stanchion.example/handbook/operations.html#orders-are-not-shipped
      - {eval_time: 45m, alertname: StanchionOrdersNotShipped}

  - name: a burn rate of 8 raises ErrorBudgetBurns until the short window is healthy
    interval: 1m
    input_series:
      - {series: 'stanchion_http_requests_total{route="/v1/products", status="200"}', values: '0+996x140'}
      - {series: 'stanchion_http_requests_total{route="/v1/products", status="500"}', values: '0+4x90 360x49'}
      - {series: 'stanchion_http_request_duration_seconds_count{route="/v1/products"}', values: '0+1000x140'}
      - {series: 'stanchion_http_request_duration_seconds_bucket{route="/v1/products", le="0.25"}', values: '0+996x90 90640+1000x49'}
    alert_rule_test:
      - eval_time: 80m
        alertname: ErrorBudgetBurns
        exp_alerts:
          - exp_labels: {severity: page, owner: backend}
            exp_annotations:
              summary: The error budget burns 8 times as fast as allowed
              runbook_url: https://stanchion.example/handbook/operations.html#the-error-budget-burns
      - {eval_time: 104m, alertname: ErrorBudgetBurns}

  - name: a burn rate of 2 raises ErrorBudgetBurnsSlowly until the short window is healthy
    interval: 5m
    input_series:
      - {series: 'stanchion_http_requests_total{route="/v1/products", status="200"}', values: '0+999x140'}
      - {series: 'stanchion_http_requests_total{route="/v1/products", status="500"}', values: '0+1x90 90x49'}
      - {series: 'stanchion_http_request_duration_seconds_count{route="/v1/products"}', values: '0+1000x140'}
      - {series: 'stanchion_http_request_duration_seconds_bucket{route="/v1/products", le="0.25"}', values: '0+999x90 90910+1000x49'}
    alert_rule_test:
      - eval_time: 400m
        alertname: ErrorBudgetBurnsSlowly
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend}
            exp_annotations:
              summary: The error budget burns 2 times as fast as allowed
              runbook_url: https://stanchion.example/handbook/operations.html#the-error-budget-burns
      - {eval_time: 690m, alertname: ErrorBudgetBurnsSlowly}
