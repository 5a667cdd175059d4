# Three nodes under TLS. docs/getting-started/install.md has the commands, and makes the Secret.
apiVersion: v1
kind: Namespace
metadata:
  name: arakoon
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# Gives each pod its name, for peers and for clients. A node is ready only once it has
# found the others, so the names must not wait for that.
apiVersion: v1
kind: Service
metadata:
  name: nodes
  namespace: arakoon
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: arakoon
  ports:
    - {name: client, port: 4000}
    - {name: messaging, port: 4010}
    - {name: admin, port: 4020}
---
# The status page of any node that is ready. The client port can't be behind one address:
# a client chooses the master itself, and compares each node's certificate with its name.
apiVersion: v1
kind: Service
metadata:
  name: arakoon
  namespace: arakoon
spec:
  selector:
    app.kubernetes.io/name: arakoon
  ports:
    - {name: admin, port: 4020}
---
# A pod runs the node that has its host name. A node reads this file when it starts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: arakoon
  namespace: arakoon
data:
  arakoon.ini: |
    [global]
    cluster = arakoon-0, arakoon-1, arakoon-2
    cluster_id = arakoon
    tls_ca_cert = /etc/arakoon-tls/ca.crt
    tls_service = true
    tls_service_validate_peer = true
    # Not in the Secret: a command in a pod shows a node's certificate instead.
    tls_cert = /etc/arakoon-tls/admin.crt
    tls_key = /etc/arakoon-tls/admin.key

    [arakoon-0]
    ip = arakoon-0.nodes.arakoon.svc
    client_port = 4000
    messaging_port = 4010
    admin_port = 4020
    admin_ip = arakoon-0.nodes.arakoon.svc
    home = /var/lib/arakoon
    log_level = info
    log_sinks = console:
    tls_cert = /etc/arakoon-tls/arakoon-0.crt
    tls_key = /etc/arakoon-tls/arakoon-0.key

    [arakoon-1]
    ip = arakoon-1.nodes.arakoon.svc
    client_port = 4000
    messaging_port = 4010
    admin_port = 4020
    admin_ip = arakoon-1.nodes.arakoon.svc
    home = /var/lib/arakoon
    log_level = info
    log_sinks = console:
    tls_cert = /etc/arakoon-tls/arakoon-1.crt
    tls_key = /etc/arakoon-tls/arakoon-1.key

    [arakoon-2]
    ip = arakoon-2.nodes.arakoon.svc
    client_port = 4000
    messaging_port = 4010
    admin_port = 4020
    admin_ip = arakoon-2.nodes.arakoon.svc
    home = /var/lib/arakoon
    log_level = info
    log_sinks = console:
    tls_cert = /etc/arakoon-tls/arakoon-2.crt
    tls_key = /etc/arakoon-tls/arakoon-2.key
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: arakoon
  namespace: arakoon
spec:
  serviceName: nodes
  replicas: 3 # another number changes no members: that takes the file above, and arakoon member
  podManagementPolicy: Parallel # no node is ready alone
  minReadySeconds: 10
  selector:
    matchLabels:
      app.kubernetes.io/name: arakoon
  template:
    metadata:
      labels:
        app.kubernetes.io/name: arakoon
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 30 # a clean stop takes 7 s at most
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels:
                  app.kubernetes.io/name: arakoon
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: arakoon
          image: registry.example.org/arakoon:VERSION # where you have pushed the release's image
          args: [server]
          env:
            - {name: ARAKOON_CONFIG, value: /etc/arakoon/arakoon.ini}
          ports:
            - {name: client, containerPort: 4000}
            - {name: messaging, containerPort: 4010}
            - {name: admin, containerPort: 4020}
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
          # store_cache (512 MiB), 640 MiB besides, and some room; with less a node shrinks its cache.
          # No limit of processor time: a master that is throttled keeps every client waiting.
          resources:
            requests: {cpu: 500m, memory: 1536Mi}
            limits: {memory: 1536Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts: # without subPath, or renewed certificates would never arrive
            - {name: data, mountPath: /var/lib/arakoon}
            - {name: config, mountPath: /etc/arakoon, readOnly: true}
            - {name: tls, mountPath: /etc/arakoon-tls, readOnly: true}
      volumes:
        - name: config
          configMap: {name: arakoon}
        - name: tls
          secret: {secretName: arakoon-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: arakoon
  namespace: arakoon
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: arakoon
