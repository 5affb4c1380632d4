# promtool test rules deploy/prometheus/events.test.yml
rule_files: [events.rules.yml]
evaluation_interval: 1m

tests:
  - name: lags below the thresholds raise no alert, although their sum is above them
    interval: 1m
    input_series:
      - {series: 'stanchion_source_connected{instance="a", source="uploads"}', values: '1x90'}
      - {series: 'stanchion_source_lag_seconds{instance="a", source="uploads"}', values: '200x90'}
      - {series: 'stanchion_source_paused{instance="a", source="uploads"}', values: '0x90'}
      - {series: 'stanchion_source_connected{instance="b", source="uploads"}', values: '1x77 0 1x11'}
      - {series: 'stanchion_source_lag_seconds{instance="b", source="uploads"}', values: '200x90'}
      - {series: 'stanchion_source_paused{instance="b", source="uploads"}', values: '0x90'}
      - {series: 'stanchion_webhook_lag_seconds{instance="a", webhook="storefront"}', values: '600x90'}
      - {series: 'stanchion_webhook_paused{instance="a", webhook="storefront"}', values: '0x90'}
      - {series: 'stanchion_webhook_lag_seconds{instance="b", webhook="storefront"}', values: '600x90'}
      - {series: 'stanchion_webhook_paused{instance="b", webhook="storefront"}', values: '0x90'}
      - {series: 'stanchion_source_messages_total{instance="a", source="uploads", outcome="invalid"}', values: '3x90'}
      - {series: 'stanchion_source_messages_total{instance="a", source="uploads", outcome="enqueued"}', values: '0+60x90'}
    alert_rule_test:
      - {eval_time: 80m, alertname: SourceDisconnected}
      - {eval_time: 80m, alertname: SourceLagging}
      - {eval_time: 80m, alertname: SourceMessagesInvalid}
      - {eval_time: 80m, alertname: WebhookLagging}
      - {eval_time: 80m, alertname: SourceOrWebhookPaused}

  - name: one disconnected server raises a ticket and no page, because the other takes the messages
    interval: 1m
    input_series:
      - {series: 'stanchion_source_connected{instance="a", source="uploads"}', values: '0x20'}
      - {series: 'stanchion_source_lag_seconds{instance="a", source="uploads"}', values: '0+60x20'}
      - {series: 'stanchion_source_paused{instance="a", source="uploads"}', values: '0x20'}
      - {series: 'stanchion_source_connected{instance="b", source="uploads"}', values: '1x20'}
      - {series: 'stanchion_source_lag_seconds{instance="b", source="uploads"}', values: '0x20'}
      - {series: 'stanchion_source_paused{instance="b", source="uploads"}', values: '0x20'}
    alert_rule_test:
      - {eval_time: 4m, alertname: SourceDisconnected}
      - eval_time: 5m
        alertname: SourceDisconnected
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, source: uploads}
            exp_annotations:
              summary: The source uploads is disconnected on 1 of the servers
              runbook_url: https://stanchion.example/handbook/operations.html#a-source-is-disconnected
      - {eval_time: 20m, alertname: SourceLagging}

  - name: a broker that no server reaches also raises a page
    interval: 1m
    input_series:
      - {series: 'stanchion_source_connected{instance="a", source="uploads"}', values: '0x20'}
      - {series: 'stanchion_source_lag_seconds{instance="a", source="uploads"}', values: '0+60x20'}
      - {series: 'stanchion_source_paused{instance="a", source="uploads"}', values: '0x20'}
      - {series: 'stanchion_source_connected{instance="b", source="uploads"}', values: '0x20'}
      - {series: 'stanchion_source_lag_seconds{instance="b", source="uploads"}', values: '0+60x20'}
      - {series: 'stanchion_source_paused{instance="b", source="uploads"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 5m
        alertname: SourceDisconnected
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, source: uploads}
            exp_annotations:
              summary: The source uploads is disconnected on 2 of the servers
              runbook_url: https://stanchion.example/handbook/operations.html#a-source-is-disconnected
      - {eval_time: 10m, alertname: SourceLagging}
      - eval_time: 11m
        alertname: SourceLagging
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, source: uploads}
            exp_annotations:
              summary: Messages of the source uploads have waited for 11m 0s
              runbook_url: https://stanchion.example/handbook/operations.html#a-source-lags

  - name: a server without Kafka partitions does not hide the lag of the other
    interval: 1m
    input_series:
      - {series: 'stanchion_source_connected{instance="a", source="uploads"}', values: '1x20'}
      - {series: 'stanchion_source_lag_seconds{instance="a", source="uploads"}', values: '0+60x20'}
      - {series: 'stanchion_source_paused{instance="a", source="uploads"}', values: '0x20'}
      - {series: 'stanchion_source_connected{instance="b", source="uploads"}', values: '1x20'}
      - {series: 'stanchion_source_lag_seconds{instance="b", source="uploads"}', values: '0x20'}
      - {series: 'stanchion_source_paused{instance="b", source="uploads"}', values: '0x20'}
    alert_rule_test:
      - eval_time: 11m
        alertname: SourceLagging
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, source: uploads}
            exp_annotations:
              summary: Messages of the source uploads have waited for 11m 0s
              runbook_url: https://stanchion.example/handbook/operations.html#a-source-lags

  - name: invalid messages raise an alert for 15 minutes, also if they precede the first scrape
    interval: 1m
    input_series:
      - {series: 'stanchion_source_messages_total{instance="a", source="uploads", outcome="invalid"}', values: '0x20 1x30'}
      - {series: 'stanchion_source_messages_total{instance="a", source="orders", outcome="invalid"}', values: '_x21 4x30'}
    alert_rule_test:
      - {eval_time: 20m, alertname: SourceMessagesInvalid}
      - eval_time: 22m
        alertname: SourceMessagesInvalid
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, source: orders}
            exp_annotations:
              summary: The source orders has received invalid messages within 15 minutes
              runbook_url: https://stanchion.example/handbook/operations.html#messages-are-invalid
          - exp_labels: {severity: ticket, owner: backend, source: uploads}
            exp_annotations:
              summary: The source uploads has received invalid messages within 15 minutes
              runbook_url: https://stanchion.example/handbook/operations.html#messages-are-invalid
      - {eval_time: 40m, alertname: SourceMessagesInvalid}

  - name: a webhook that lags raises one alert, although two servers export it
    interval: 1m
    input_series:
      - {series: 'stanchion_webhook_lag_seconds{instance="a", webhook="storefront"}', values: '0+60x30'}
      - {series: 'stanchion_webhook_paused{instance="a", webhook="storefront"}', values: '0x30'}
      - {series: 'stanchion_webhook_lag_seconds{instance="b", webhook="storefront"}', values: '0+60x30'}
      - {series: 'stanchion_webhook_paused{instance="b", webhook="storefront"}', values: '0x30'}
    alert_rule_test:
      - {eval_time: 20m, alertname: WebhookLagging}
      - eval_time: 21m
        alertname: WebhookLagging
        exp_alerts:
          - exp_labels: {severity: page, owner: backend, webhook: storefront}
            exp_annotations:
              summary: Events of the webhook storefront have waited for 21m 0s
              runbook_url: https://stanchion.example/handbook/operations.html#a-webhook-lags

  - name: a pause raises only its own alert, after an hour
    interval: 1m
    input_series:
      - {series: 'stanchion_source_connected{instance="a", source="uploads"}', values: '1x70'}
      - {series: 'stanchion_source_lag_seconds{instance="a", source="uploads"}', values: '0+60x70'}
      - {series: 'stanchion_source_paused{instance="a", source="uploads"}', values: '1x70'}
      - {series: 'stanchion_source_connected{instance="b", source="uploads"}', values: '0x70'}
      - {series: 'stanchion_source_lag_seconds{instance="b", source="uploads"}', values: '0+60x70'}
      - {series: 'stanchion_source_paused{instance="b", source="uploads"}', values: '1x70'}
      - {series: 'stanchion_webhook_lag_seconds{instance="a", webhook="storefront"}', values: '0+60x70'}
      - {series: 'stanchion_webhook_paused{instance="a", webhook="storefront"}', values: '1x70'}
      - {series: 'stanchion_webhook_lag_seconds{instance="b", webhook="storefront"}', values: '0+60x70'}
      - {series: 'stanchion_webhook_paused{instance="b", webhook="storefront"}', values: '1x70'}
    alert_rule_test:
      - {eval_time: 59m, alertname: SourceOrWebhookPaused}
      - {eval_time: 1h, alertname: SourceDisconnected}
      - {eval_time: 1h, alertname: SourceLagging}
      - {eval_time: 1h, alertname: WebhookLagging}
      - eval_time: 1h
        alertname: SourceOrWebhookPaused
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, source: uploads}
            exp_annotations:
              summary: The source uploads has been paused for more than an hour
              runbook_url: https://stanchion.example/handbook/operations.html#a-source-or-webhook-is-paused
          - exp_labels: {severity: ticket, owner: backend, webhook: storefront}
            exp_annotations:
              summary: The webhook storefront has been paused for more than an hour
              runbook_url: https://stanchion.example/handbook/operations.html#a-source-or-webhook-is-paused

  - name: failed events raise an alert unless a retry delivers them within an hour
    interval: 1m
    input_series:
      - {series: 'stanchion_webhook_failed_events{instance="a", webhook="erp"}', values: '3x70'}
      - {series: 'stanchion_webhook_failed_events{instance="b", webhook="erp"}', values: '3x70'}
      - {series: 'stanchion_webhook_failed_events{instance="a", webhook="storefront"}', values: '1x50 0x20'}
    alert_rule_test:
      - {eval_time: 59m, alertname: WebhookEventsFailing}
      - eval_time: 1h
        alertname: WebhookEventsFailing
        exp_alerts:
          - exp_labels: {severity: ticket, owner: backend, webhook: erp}
            exp_annotations:
              summary: The webhook erp has 3 failed events
              runbook_url: https://stanchion.example/handbook/operations.html#a-webhook-has-failed-events
