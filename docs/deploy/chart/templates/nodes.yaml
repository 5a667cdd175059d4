{{- $name := include "arakoon.name" . -}}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  labels: {{ include "arakoon.selector" . }}
spec:
  serviceName: {{ $name }}-nodes
  replicas: {{ if .Values.backup.restore }}0{{ else }}{{ .Values.replicas }}{{ end }}
  podManagementPolicy: Parallel # a node cannot become ready without its peers
  minReadySeconds: 10
  selector:
    matchLabels: {{ include "arakoon.selector" . }}
  template:
    metadata:
      labels: {{ include "arakoon.selector" . }}
      annotations:
        {{- range $key, $value := omit .Values.podAnnotations "checksum/config" }}
        {{ quote $key }}: {{ quote $value }}
        {{- end }}
        # A changed option restarts the pods. Scaling does not, because nodes learn the members from the log.
        checksum/config: {{ include "arakoon.ini" (list . 1) | sha256sum | quote }}
    spec:
      {{- include "arakoon.pod" . | nindent 6 }}
      {{- include "arakoon.account" . | nindent 6 }}
      {{- with .Values.topologyKey }}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: {{ quote . }}
              labelSelector:
                matchLabels: {{ include "arakoon.selector" $ }}
      {{- end }}
      containers:
        - args: [server]
          {{- include "arakoon.container" (list . .Values.backup) | nindent 10 }}
            - {name: data, mountPath: /var/lib/arakoon}
          resources: {{ toJson .Values.resources }}
          ports:
            - {name: client, containerPort: 4000}
            - {name: messaging, containerPort: 4010}
            - {name: admin, containerPort: 4020}
            - {name: etcd, containerPort: 2379}
          startupProbe:
            httpGet: {scheme: HTTPS, port: admin, path: /livez}
            periodSeconds: 2
            timeoutSeconds: 2
            failureThreshold: 150
          livenessProbe:
            httpGet: {scheme: HTTPS, port: admin, path: /livez}
            periodSeconds: 30
            timeoutSeconds: 5
            failureThreshold: 4
          readinessProbe:
            httpGet: {scheme: HTTPS, port: admin, path: /readyz}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 3
      volumes:
        - {name: config, configMap: {name: {{ $name }}}}
        - name: tls
          secret:
            {{- include "arakoon.secret" . | nindent 12 }}
        {{- include "arakoon.backupVolumes" .Values.backup | nindent 8 }}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storage.className }}
        storageClassName: {{ quote . }}
        {{- end }}
        resources:
          requests: {storage: {{ .Values.storage.size }}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ $name }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {{ include "arakoon.selector" . }}
