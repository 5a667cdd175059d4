{{- /*
The jobs are implemented in cmd/internal/clustercmd/chart_cmd.go. Only shrink and check-empty are hooks,
because they must finish before pods stop. A hook after an installation or upgrade would deadlock with --wait, which
first waits for pods that cannot become ready without the job.
*/}}
{{- $name := include "arakoon.name" . }}
{{- $jobs := .Values.backup.restore | default false | ternary (list "check-empty" "restore") (list "shrink" "members") }}
{{- if and .Release.IsInstall (not .Values.backup.restore) }}
{{- $jobs = concat $jobs (list "certificates" "bootstrap") }}
{{- end }}
{{- range $job := $jobs }}
{{- $isHook := list "shrink" "check-empty" | has $job }}
{{- $backup := list "bootstrap" "restore" | has $job | ternary $.Values.backup dict }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- if $isHook }}
  name: {{ $name }}-{{ $job }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback{{ if eq $job "check-empty" }},pre-install{{ end }}
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
  {{- else }}
  # A Job cannot be changed, and "helm template" always renders revision 1, so the name covers the values too.
  name: {{ $name }}-{{ $job }}-{{ $.Release.Revision }}-{{ list $.Values $.Chart.Version | toJson | sha256sum | trunc 6 }}
  {{- end }}
spec:
  {{- if $isHook }}
  # The job must not outlast Helm's timeout, and then remove members for an upgrade that has failed.
  activeDeadlineSeconds: 240
  {{- end }}
  {{- if eq $job "check-empty" }}
  backoffLimit: 0
  {{- end }}
  template:
    metadata:
      labels: {app.kubernetes.io/name: arakoon-job, app.kubernetes.io/instance: {{ quote $.Release.Name }}}
      annotations: {{ toJson $.Values.podAnnotations }}
    spec:
      {{- include "arakoon.pod" $ | nindent 6 }}
      restartPolicy: Never
      {{- if list "certificates" "bootstrap" | has $job }}
      serviceAccountName: {{ $name }}-install
      {{- else }}
      {{- include "arakoon.account" $ | nindent 6 }}
      {{- end }}
      containers:
        {{- if eq $job "restore" }}
        - args: [restore, --replace, --node={{ $name }}-0]
          resources: {{ toJson $.Values.resources }}
          {{- include "arakoon.container" (list $ $backup) | nindent 10 }}
            - {name: data, mountPath: /var/lib/arakoon}
        {{- else }}
        - args:
            - cluster
            - chart-job
            - {{ $job }}
            - --marker={{ $name }}-bootstrapped
            - --secret={{ $name }}-tls
            - --voters={{ include "arakoon.nodes" (list $ $.Values.replicas) }}
            - --timeout=2m
            {{- if eq $job "certificates" }}
            - --config=/etc/arakoon/certificates.ini
            {{- end }}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
            limits: {memory: 256Mi}
          {{- include "arakoon.container" (list $ $backup) | nindent 10 }}
        {{- end }}
      volumes:
        - {name: config, configMap: {name: {{ $name }}, optional: {{ $isHook }}}}
        - name: tls
          {{- if eq $job "certificates" }}
          emptyDir: {medium: Memory}
          {{- else }}
          secret:
            optional: {{ $isHook }}
            {{- include "arakoon.secret" $ | nindent 12 }}
          {{- end }}
        {{- if eq $job "restore" }}
        - {name: data, persistentVolumeClaim: {claimName: data-{{ $name }}-0}}
        {{- end }}
        {{- include "arakoon.backupVolumes" $backup | nindent 8 }}
{{- end }}
