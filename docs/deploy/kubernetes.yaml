# A three-node cluster with TLS. See docs/getting-started/cluster.md for the commands that create
# the Secret and apply this manifest.
apiVersion: v1
kind: Namespace
metadata:
  name: arakoon
  labels:
    pod-security.kubernetes.io/enforce: restricted
---
# This headless Service gives each pod a DNS name for peers and clients. The names are published
# before the pods are ready, because a node becomes ready only after it has reached its peers.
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
    - {name: etcd, port: 2379}
---
# This Service exposes the status page of any ready node. The client port cannot be load-balanced,
# because clients locate the master themselves and verify each node's name in its certificate.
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
# This Service gives etcd clients one address, because any ready node accepts any of their requests.
# Its name must be in the certificates of the nodes: see the option --host of "arakoon tls init".
apiVersion: v1
kind: Service
metadata:
  name: etcd
  namespace: arakoon
spec:
  selector:
    app.kubernetes.io/name: arakoon
  ports:
    - {name: etcd, port: 2379}
---
# Each pod runs the node whose name matches its host name. Nodes read this file only at startup.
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
    lease_period_ms = 750
    enable_etcd = true
    # Pods with empty volumes wait for "arakoon cluster bootstrap" instead of creating a new cluster.
    explicit_bootstrap = true
    initial_admin = admin
    tls_ca_cert = /etc/arakoon-tls/ca.crt
    tls_service = true
    tls_service_validate_peer = true
    # Commands that run in a pod use this certificate, or a node's if it is not in the Secret.
    tls_cert = /etc/arakoon-tls/admin.crt
    tls_key = /etc/arakoon-tls/admin.key

    [arakoon-0]
    ip = arakoon-0.nodes.arakoon.svc
    client_port = 4000
    messaging_port = 4010
    admin_port = 4020
    etcd_port = 2379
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
    etcd_port = 2379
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
    etcd_port = 2379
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
  # Scaling alone does not change the membership. Also edit the ConfigMap and run "arakoon member".
  replicas: 3
  podManagementPolicy: Parallel # a node cannot become ready without its peers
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
      terminationGracePeriodSeconds: 30 # a clean shutdown takes at most 7 s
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
          image: registry.example.org/arakoon:VERSION # replace with the image in your registry
          args: [server]
          env:
            - {name: ARAKOON_CONFIG, value: /etc/arakoon/arakoon.ini}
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
          # The memory covers store_cache (512 MiB) and 1.5 GiB for clients and the log. With less
          # memory, a node shrinks its cache and accepts fewer connections. There is no CPU limit,
          # because throttling the master would delay every client, and could make it lose its lease.
          resources:
            requests: {cpu: 500m, memory: 2048Mi}
            limits: {memory: 2048Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts: # avoid subPath, which prevents renewed certificates from being updated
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
