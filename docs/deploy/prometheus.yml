# An example Prometheus configuration. alerts.yml and dashboard.json require a job name that starts
# with "arakoon", is "etcd" or ends with "-etcd". The label node is optional. The label cluster is
# needed if Prometheus scrapes more than one cluster.
# Set admin_port and admin_ip in each node's section of the Arakoon configuration file.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

# Use one job per cluster, because each cluster has its own CA.
scrape_configs:
  - job_name: arakoon-ricky
    scheme: https # for a cluster without TLS, remove this line and tls_config
    tls_config:
      ca_file: /etc/prometheus/ricky/ca.crt
      # Create these files with "arakoon tls issue prometheus". The user needs no role.
      cert_file: /etc/prometheus/ricky/prometheus.crt
      key_file: /etc/prometheus/ricky/prometheus.key
    # Alternatively, authenticate with a token instead of a certificate. A node with an empty disk
    # rejects the token until it has caught up.
    # authorization: {credentials_file: /etc/prometheus/ricky/token}
    static_configs:
      - {targets: ["192.168.1.10:4020"], labels: {cluster: ricky, node: arakoon_0}}
      - {targets: ["192.168.1.11:4020"], labels: {cluster: ricky, node: arakoon_1}}
      - {targets: ["192.168.1.12:4020"], labels: {cluster: ricky, node: arakoon_2}}
