{{/*
The prefix of all names. It has at most 24 characters, so that the names and addresses of seven nodes fit into
the membership in any namespace. A release name that is too long, or invalid for a Service, is replaced by a hash.
*/}}
{{- define "arakoon.name" -}}
{{- $name := contains "arakoon" .Release.Name | ternary .Release.Name (print .Release.Name "-arakoon") -}}
{{- regexMatch "^[a-z][a-z0-9-]{0,23}$" $name | ternary $name (print "arakoon-" (sha256sum $name | trunc 10)) -}}
{{- end }}

{{/* The labels of the nodes' pods. The pods of jobs must not have both. */}}
{{- define "arakoon.selector" -}}
{app.kubernetes.io/name: arakoon, app.kubernetes.io/instance: {{ quote .Release.Name }}}
{{- end }}

{{/* The names of the nodes, separated by commas. The argument is (list $ COUNT). */}}
{{- define "arakoon.nodes" -}}
{{- range $i := until (int (last .)) }}{{ if $i }},{{ end }}{{ include "arakoon.name" (first $) }}-{{ $i }}{{ end -}}
{{- end }}

{{/* The fields that the pods of nodes and jobs share. */}}
{{- define "arakoon.pod" -}}
enableServiceLinks: false
imagePullSecrets: {{ toJson .Values.imagePullSecrets }}
nodeSelector: {{ toJson .Values.nodeSelector }}
tolerations: {{ toJson .Values.tolerations }}
securityContext: {{ toJson .Values.podSecurityContext }}
{{- with .Values.priorityClassName }}
priorityClassName: {{ quote . }}
{{- end }}
{{- end }}

{{/* The service account of the pods that do not use the Kubernetes API. */}}
{{- define "arakoon.account" -}}
automountServiceAccountToken: false
{{- with .Values.serviceAccountName }}
serviceAccountName: {{ quote . }}
{{- end }}
{{- end }}

{{/*
The fields that all containers share. The argument is (list $ BACKUP), where BACKUP is .Values.backup, or an empty
dictionary for a pod that needs no access to the backups. The caller may append further mounts.
*/}}
{{- define "arakoon.container" -}}
{{- $backup := last . -}}
name: arakoon
image: {{ required "set image to the release image in your registry" (first .).Values.image | quote }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext: {{ toJson (first .).Values.securityContext }}
{{- with $backup.credentialsSecret }}
envFrom:
  - secretRef: {name: {{ quote . }}}
{{- end }}
env:
  - {name: ARAKOON_CONFIG, value: /etc/arakoon/arakoon.ini}
  {{- if $backup.caConfigMap }}
  - {name: AWS_CA_BUNDLE, value: /etc/arakoon-s3/ca.crt}
  {{- end }}
volumeMounts: # subPath would prevent renewed certificates from being updated
  - {name: config, mountPath: /etc/arakoon}
  - {name: tls, mountPath: /etc/arakoon-tls}
  {{- if $backup.caConfigMap }}
  - {name: s3-ca, mountPath: /etc/arakoon-s3}
  {{- end }}
  {{- if $backup.claim }}
  - {name: backup, mountPath: /var/backups/arakoon}
  {{- end }}
{{- end }}

{{/* The volumes for the backups. The argument is BACKUP, as above. */}}
{{- define "arakoon.backupVolumes" -}}
{{- with .caConfigMap }}
- {name: s3-ca, configMap: {name: {{ quote . }}}}
{{- end }}
{{- with .claim }}
- {name: backup, persistentVolumeClaim: {claimName: {{ quote . }}}}
{{- end }}
{{- end }}

{{/* The source of the certificates' volume. It omits the CA's key, and does not depend on the replicas. */}}
{{- define "arakoon.secret" -}}
secretName: {{ include "arakoon.name" . }}-tls
defaultMode: 0440
items:
  - {key: ca.crt, path: ca.crt}
  {{- range include "arakoon.nodes" (list . 7) | print "admin," | splitList "," }}
  - {key: {{ . }}.crt, path: {{ . }}.crt}
  - {key: {{ . }}.key, path: {{ . }}.key}
  {{- end }}
{{- end }}
