# Alerts for sources and webhooks. Each one has a section in the chapter on operations. Every server exports these gauges, so the
# rules never add them up. A pause raises only the last alert.
# Replace `owner` with your team, and the host in `runbook_url` with that of your handbook (`cargo xtask book`).
groups:
  - name: stanchion-events
    rules:
      - alert: SourceDisconnected
        # The average also covers a source that connects again and again, but cannot receive.
        expr: count by (source) (avg_over_time(stanchion_source_connected[2m]) < 0.5 and stanchion_source_paused == 0)
        for: 5m
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: The source {{ $labels.source }} is disconnected on {{ $value }} of the servers
          runbook_url: https://stanchion.example/handbook/operations.html#a-source-is-disconnected

      - alert: SourceLagging
        # A disconnected server cannot see that the others take the messages, so its lag counts only if no server is connected.
        expr: (max by (source) (stanchion_source_lag_seconds and stanchion_source_connected == 1) or min by (source) (stanchion_source_lag_seconds)) > 300 unless on (source) stanchion_source_paused == 1
        for: 5m
        labels: {severity: page, owner: backend}
        annotations:
          summary: Messages of the source {{ $labels.source }} have waited for {{ $value | humanizeDuration }}
          runbook_url: https://stanchion.example/handbook/operations.html#a-source-lags

      - alert: SourceMessagesInvalid
        # increase() ignores the first value of a new counter, so the second expression covers it.
        expr: sum by (source) (increase(stanchion_source_messages_total{outcome="invalid"}[15m])) > 0 or sum by (source) (stanchion_source_messages_total{outcome="invalid"} unless stanchion_source_messages_total{outcome="invalid"} offset 15m) > 0
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: The source {{ $labels.source }} has received invalid messages within 15 minutes
          runbook_url: https://stanchion.example/handbook/operations.html#messages-are-invalid

      - alert: WebhookLagging
        # Keep the threshold far below `feed.retention_seconds`, after which the waiting events are lost.
        expr: max by (webhook) (stanchion_webhook_lag_seconds) > 900 unless on (webhook) stanchion_webhook_paused == 1
        for: 5m
        labels: {severity: page, owner: backend}
        annotations:
          summary: Events of the webhook {{ $labels.webhook }} have waited for {{ $value | humanizeDuration }}
          runbook_url: https://stanchion.example/handbook/operations.html#a-webhook-lags

      - alert: WebhookEventsFailing
        expr: max by (webhook) (stanchion_webhook_failed_events) > 0 unless on (webhook) stanchion_webhook_paused == 1
        for: 1h
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: The webhook {{ $labels.webhook }} has {{ $value }} failed events
          runbook_url: https://stanchion.example/handbook/operations.html#a-webhook-has-failed-events

      - alert: SourceOrWebhookPaused
        expr: max by (source) (stanchion_source_paused) == 1 or max by (webhook) (stanchion_webhook_paused) == 1
        for: 1h
        labels: {severity: ticket, owner: backend}
        annotations:
          summary: The {{ if $labels.source }}source {{ $labels.source }}{{ else }}webhook {{ $labels.webhook }}{{ end }} has been paused for more than an hour
          runbook_url: https://stanchion.example/handbook/operations.html#a-source-or-webhook-is-paused
