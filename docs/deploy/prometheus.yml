# An example for Prometheus. alerts.yml and dashboard.json need three things of it: a job whose
# name begins with "arakoon", and the labels cluster and node on every target.
# Each node needs admin_port and admin_ip in its section.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

# One job per cluster, since each has a CA of its own.
scrape_configs:
  - job_name: arakoon-ricky
    scheme: https # for a cluster in clear text, leave out this and tls_config
    tls_config:
      ca_file: /etc/prometheus/ricky/ca.crt
      # From "arakoon tls issue prometheus". It needs no role.
      cert_file: /etc/prometheus/ricky/prometheus.crt
      key_file: /etc/prometheus/ricky/prometheus.key
    # Or a token instead of the certificate. A node with a new disk refuses it until it has the data.
    # authorization: {credentials_file: /etc/prometheus/ricky/token}
    static_configs:
      - {targets: ["192.168.1.10:4020"], labels: {cluster: ricky, node: arakoon_0}}
      - {targets: ["192.168.1.11:4020"], labels: {cluster: ricky, node: arakoon_1}}
      - {targets: ["192.168.1.12:4020"], labels: {cluster: ricky, node: arakoon_2}}
