# Add these parts to your configuration. The targets are the addresses in `server.metrics_listen`.
rule_files: [service.rules.yml, jobs.rules.yml, events.rules.yml]

scrape_configs:
  - job_name: stanchion
    scrape_interval: 15s
    # Without `server.metrics_listen`, scrape the API's port with an API key that has the scope `metrics:read`, even on the same machine:
    # authorization: {credentials_file: /etc/prometheus/stanchion.key}
    static_configs:
      - targets: ["127.0.0.1:9464"]
