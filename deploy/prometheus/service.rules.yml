# Alerts for the service. Each one has a section in the chapter on operations.
# Replace `owner` with your team, and the host in `runbook_url` with that of your handbook (`cargo xtask book`).
groups:
  - name: stanchion-service
    rules:
      - alert: NoServer
        expr: absent(stanchion_build_info)
        for: 2m
        labels: {severity: page, owner: backend}
        annotations:
          summary: Prometheus can scrape no server
          runbook_url: https://stanchion.example/handbook/operations.html#no-server-is-ready

      - alert: NoReadyServer
        # Counts the readiness probes of your orchestrator or load balancer. Without probes the alert never fires.
        expr: sum(increase(stanchion_http_requests_total{route="/readyz", status!="200"}[2m])) > 0 unless sum(increase(stanchion_http_requests_total{route="/readyz", status="200"}[2m])) > 0
        for: 1m
        labels: {severity: page, owner: backend}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} readiness probes failed within 2 minutes, and none succeeded"
          runbook_url: https://stanchion.example/handbook/operations.html#no-server-is-ready

      - alert: RequestsFail
        # At least one error in ten seconds, so that a single failure raises no alert.
        expr: sum(rate(stanchion_http_requests_total{route!="/readyz", status=~"5.."}[5m])) / sum(rate(stanchion_http_requests_total{route!="/readyz"}[5m])) > 0.02 and sum(rate(stanchion_http_requests_total{route!="/readyz", status=~"5.."}[5m])) > 0.1
        for: 5m
        labels: {severity: page, owner: backend}
        annotations:
          summary: "{{ $value | humanizePercentage }} of all requests fail"
          runbook_url: https://stanchion.example/handbook/operations.html#requests-fail-look-here-first

      - alert: RequestsSlow
        # Uploads, imports and claims take as long as their clients want.
        expr: histogram_quantile(0.99, sum by (le) (rate(stanchion_http_request_duration_seconds_bucket{route!~"/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim|/media/.*"}[5m]))) > 1
        for: 10m
        labels: {severity: page, owner: backend}
        annotations:
          summary: One of a hundred requests takes longer than {{ $value | humanizeDuration }}
          runbook_url: https://stanchion.example/handbook/operations.html#requests-are-slow

      - alert: DatabaseUnreachable
        expr: min by (instance) (stanchion_dependency_up{dependency="database"}) == 0
        for: 1m
        labels: {severity: page, owner: backend}
        annotations:
          summary: "{{ $labels.instance }} cannot reach the database"
          runbook_url: https://stanchion.example/handbook/operations.html#the-database-is-unreachable

      - alert: DependencyUnreachable
        expr: min by (instance, dependency) (stanchion_dependency_up{dependency!="database"}) == 0
        for: 5m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ $labels.dependency }}"
          runbook_url: https://stanchion.example/handbook/operations.html#another-dependency-is-unreachable

      - alert: LimitChecksFailing
        expr: sum by (limit) (rate(stanchion_limiter_decisions_total{outcome="failed"}[2m])) > 0
        for: 5m
        labels: {severity: page, owner: backend}
        annotations:
          summary: Checks of the rate limit {{ $labels.limit }} are failing
          runbook_url: https://stanchion.example/handbook/operations.html#rate-limit-checks-are-failing

      - alert: ConnectionsScarce
        expr: histogram_quantile(0.99, sum by (instance, lane, le) (rate(stanchion_db_pool_wait_seconds_bucket[5m]))) > 0.5
        for: 5m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: Statements on {{ $labels.instance }} wait {{ $value | humanizeDuration }} for a connection ({{ $labels.lane }})
          runbook_url: https://stanchion.example/handbook/operations.html#connections-are-scarce

      - alert: FeedDelayed
        expr: max by (instance, consumer) (stanchion_feed_lag_seconds) > 5
        for: 2m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $labels.instance }} reads changes {{ $value | humanizeDuration }} late ({{ $labels.consumer }})"
          runbook_url: https://stanchion.example/handbook/operations.html#the-change-feed-is-delayed

      - alert: CacheOutdated
        # Each server compares one of 1,000 cached reads with the database, and at most one per second.
        expr: sum by (instance) (increase(stanchion_cache_audits_total{outcome="stale"}[15m])) > 0
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $labels.instance }} returned outdated products: {{ $value | printf \"%.0f\" }} samples differ from the database within 15 minutes"
          runbook_url: https://stanchion.example/handbook/operations.html#cached-products-are-outdated

      - alert: ProductsUnreadable
        # Each server counts the products that it has met, up to 1,000.
        expr: max(stanchion_catalog_unreadable_products) > 0
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "Shoppers cannot see {{ $value }} products, because their rows are unreadable"
          runbook_url: https://stanchion.example/handbook/operations.html#a-product-is-unreadable

      - alert: DiskAlmostFull
        expr: min by (instance, directory) (stanchion_disk_available_bytes / stanchion_disk_size_bytes) < 0.1
        for: 5m
        labels: {severity: page, owner: backend}
        annotations:
          summary: The disk of {{ $labels.instance }} with the directory `{{ $labels.directory }}` has {{ $value | humanizePercentage }} left
          runbook_url: https://stanchion.example/handbook/operations.html#the-disk-is-full

      - alert: StorageFull
        # increase() ignores the first value of a new counter, so the second expression covers it.
        expr: sum(increase(stanchion_http_requests_total{status="507"}[5m])) > 0 or sum(stanchion_http_requests_total{status="507"} unless stanchion_http_requests_total{status="507"} offset 5m) > 0
        labels: {severity: page, owner: backend}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} writes found no space within 5 minutes"
          runbook_url: https://stanchion.example/handbook/operations.html#the-disk-is-full

      - alert: WritesFail
        # A failover of PostgreSQL rejects writes for some seconds.
        expr: sum by (instance, fault) (increase(stanchion_db_faults_total{fault=~"disk|read_only"}[2m])) > 0
        for: 2m
        labels: {severity: page, owner: backend}
        annotations:
          summary: "{{ $labels.instance }} cannot write to the database ({{ $labels.fault }}): {{ $value | printf \"%.0f\" }} errors within 2 minutes"
          runbook_url: https://stanchion.example/handbook/operations.html#the-database-rejects-writes

      - alert: DatabaseDamaged
        expr: sum by (instance) (increase(stanchion_db_faults_total{fault="damaged"}[15m])) > 0
        labels: {severity: page, owner: backend}
        annotations:
          summary: "{{ $labels.instance }} has found damage in the database {{ $value | printf \"%.0f\" }} times"
          runbook_url: https://stanchion.example/handbook/operations.html#the-database-is-damaged

      - alert: CertificateExpires
        expr: min by (instance) (stanchion_tls_certificate_expiry_timestamp_seconds) - time() < 14 * 86400
        for: 1h
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}
          runbook_url: https://stanchion.example/handbook/operations.html#the-certificate-expires

      - alert: BackupOverdue
        # For daily backups. Adapt the age to your schedule.
        expr: time() - max by (job) (stanchion_last_backup_timestamp_seconds != 0) > 26 * 3600
        for: 5m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: The last complete backup of {{ $labels.job }} is {{ $value | humanizeDuration }} old
          runbook_url: https://stanchion.example/handbook/operations.html#the-backup-is-overdue

      - alert: NoBackup
        expr: max by (job) (stanchion_last_backup_timestamp_seconds) == 0
        for: 1h
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: The database of {{ $labels.job }} has no complete backup
          runbook_url: https://stanchion.example/handbook/operations.html#the-backup-is-overdue

      - alert: StanchionOrdersNotShipped
        expr: max by (job) (stanchion_stock_oldest_unshipped_seconds) / 86400 > 14
        for: 10m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: An order was confirmed {{ $value | printf "%.0f" }} days ago and has not shipped
          runbook_url: https://stanchion.example/handbook/operations.html#orders-are-not-shipped

      - alert: TasksPanic
        expr: sum by (instance) (increase(stanchion_panics_total[15m])) > 0
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $value | printf \"%.0f\" }} panics on {{ $labels.instance }} within 15 minutes"
          runbook_url: https://stanchion.example/handbook/operations.html#a-task-panicked

      # `POST /v1/alerts` ignores the alert with this name, so that an incident does not open another one.
      - alert: IncidentOpen
        expr: max by (instance) (stanchion_incidents_open) > 0
        for: 1m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: "{{ $labels.instance }} has open incidents: {{ $value }}"
          runbook_url: https://stanchion.example/handbook/operations.html#an-incident-is-open

      # Burn rate: (slow requests + failed requests) / all requests / budget. A slow failure counts twice.
      - alert: ErrorBudgetBurnsFast
        expr: (sum(rate(stanchion_http_request_duration_seconds_count{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[1h])) - sum(rate(stanchion_http_request_duration_seconds_bucket{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", le="0.25"}[1h])) + (sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", status=~"5.."}[1h])) or vector(0))) / sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[1h])) / 0.001 > 14.4 and (sum(rate(stanchion_http_request_duration_seconds_count{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[5m])) - sum(rate(stanchion_http_request_duration_seconds_bucket{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", le="0.25"}[5m])) + (sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", status=~"5.."}[5m])) or vector(0))) / sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[5m])) / 0.001 > 14.4
        for: 2m
        labels: {severity: page, owner: backend}
        annotations:
          summary: The error budget burns {{ $value | printf "%.0f" }} times as fast as allowed
          runbook_url: https://stanchion.example/handbook/operations.html#the-error-budget-burns

      - alert: ErrorBudgetBurns
        expr: (sum(rate(stanchion_http_request_duration_seconds_count{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[6h])) - sum(rate(stanchion_http_request_duration_seconds_bucket{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", le="0.25"}[6h])) + (sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", status=~"5.."}[6h])) or vector(0))) / sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[6h])) / 0.001 > 6 and (sum(rate(stanchion_http_request_duration_seconds_count{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[30m])) - sum(rate(stanchion_http_request_duration_seconds_bucket{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", le="0.25"}[30m])) + (sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", status=~"5.."}[30m])) or vector(0))) / sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[30m])) / 0.001 > 6
        for: 2m
        labels: {severity: page, owner: backend}
        annotations:
          summary: The error budget burns {{ $value | printf "%.0f" }} times as fast as allowed
          runbook_url: https://stanchion.example/handbook/operations.html#the-error-budget-burns

      - alert: ErrorBudgetBurnsSlowly
        expr: (sum(rate(stanchion_http_request_duration_seconds_count{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[3d])) - sum(rate(stanchion_http_request_duration_seconds_bucket{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", le="0.25"}[3d])) + (sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", status=~"5.."}[3d])) or vector(0))) / sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[3d])) / 0.001 > 1 and (sum(rate(stanchion_http_request_duration_seconds_count{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[6h])) - sum(rate(stanchion_http_request_duration_seconds_bucket{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", le="0.25"}[6h])) + (sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim", status=~"5.."}[6h])) or vector(0))) / sum(rate(stanchion_http_requests_total{route!~"/(healthz|readyz|metrics)|/v1/changes|/v1/catalog/(import|export)|/v1/products/{product}/images|/v1/queues/{queue}/claim"}[6h])) / 0.001 > 1
        for: 2m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: The error budget burns {{ $value | printf "%.0f" }} times as fast as allowed
          runbook_url: https://stanchion.example/handbook/operations.html#the-error-budget-burns
