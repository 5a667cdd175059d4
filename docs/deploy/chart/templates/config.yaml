{{- /* The configuration file. The argument is (list $ COUNT). */}}
{{- define "arakoon.ini" -}}
{{- $root := first . }}
{{- $values := $root.Values }}
{{- $name := include "arakoon.name" $root }}
{{- $etcd := print $name "-etcd." $root.Release.Namespace }}
{{- $hosts := list (print $name "-etcd") $etcd (print $etcd ".svc") (print $etcd ".svc." $values.clusterDomain) -}}
[global]
cluster = {{ include "arakoon.nodes" . }}
cluster_id = {{ $name }}
client_hosts = {{ concat $hosts $values.clientHosts | join ", " }}
enable_etcd = true
explicit_bootstrap = true
initial_admin = admin
tls_ca_cert = /etc/arakoon-tls/ca.crt
tls_service = true
tls_service_validate_peer = true
tls_cert = /etc/arakoon-tls/admin.crt
tls_key = /etc/arakoon-tls/admin.key
{{- if and $values.backup.claim $values.backup.s3 }}
{{- fail "set only one of backup.claim and backup.s3" }}
{{- else if or $values.backup.claim $values.backup.s3 }}
backup_destination = {{ $values.backup.s3 | default "/var/backups/arakoon" }}
{{- else if $values.backup.restore }}
{{- fail "backup.restore needs backup.claim or backup.s3" }}
{{- end }}
{{- $identity := list "cluster" "cluster_id" "client_hosts" "explicit_bootstrap" "backup_destination" }}
{{- $security := list "initial_admin" "clear_text" "tls_ca_cert" "tls_cert" "tls_key" "tls_service" }}
{{- /* The admin logs in with a certificate, and the kubelet's probes have none. */}}
{{- $peers := list "tls_service_validate_peer" "tls_admin_validate_peer" }}
{{- range $key, $value := $values.options }}
{{- if concat $identity $security $peers | has $key }}
{{- fail (print "remove options." $key ", because the chart controls this option") }}
{{- end }}
{{ $key }} = {{ $value }}
{{- end }}
{{- range include "arakoon.nodes" . | splitList "," }}

[{{ . }}]
ip = {{ . }}.{{ $name }}-nodes.{{ $root.Release.Namespace }}.svc
client_port = 4000
messaging_port = 4010
admin_port = 4020
admin_ip = 0.0.0.0
etcd_port = 2379
home = /var/lib/arakoon
log_level = info
log_sinks = console:
tls_cert = /etc/arakoon-tls/{{ . }}.crt
tls_key = /etc/arakoon-tls/{{ . }}.key
{{- end }}
{{- end -}}

apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "arakoon.name" . }}
data:
  # Each pod runs the node whose name matches its host name.
  arakoon.ini: |
    {{- include "arakoon.ini" (list . .Values.replicas) | nindent 4 }}
  # Certificates are issued for all possible nodes, so that scaling does not need the CA's key.
  certificates.ini: |
    {{- include "arakoon.ini" (list . 7) | nindent 4 }}
