# See docs/getting-started/helm.md.

# The release image in your registry, such as registry.example.org/arakoon:VERSION. Required.
image: ""
imagePullSecrets: []

# The number of voters: 1, 3, 5 or 7. Change it with "helm upgrade", never with "kubectl scale".
replicas: 3

# Kubernetes does not allow an upgrade to change these values.
storage:
  size: 10Gi
  className: ""

# The memory covers store_cache (512 MiB) and 1.5 GiB for clients and the log. With less memory, a node
# shrinks its cache and accepts fewer connections. There is no CPU limit, because throttling the master
# would delay every client, and could make the master lose its lease.
resources:
  requests: {cpu: 500m, memory: 2Gi}
  limits: {memory: 2Gi}

# No two nodes run on machines that have the same value of this label. Use "" on a single test machine.
topologyKey: kubernetes.io/hostname
nodeSelector: {}
tolerations: []

# These values apply to the pods of the nodes and of the jobs.
podAnnotations: {}
priorityClassName: ""
# An existing service account. The two jobs that create the certificates and the marker have their own.
serviceAccountName: ""
# Set a field to null to remove it. OpenShift assigns runAsUser, runAsGroup and fsGroup itself.
podSecurityContext:
  runAsNonRoot: true
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile: {type: RuntimeDefault}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}

# The certificates cover the names of the etcd Service in clusterDomain, and all clientHosts. Renew the
# certificates after changing these values.
clusterDomain: cluster.local
clientHosts: []

# Further options for [global], as strings, such as {history_age: 24h}.
options: {}

# Set either claim or s3 to enable continuous backup.
backup:
  # An existing PersistentVolumeClaim that all nodes can mount (ReadWriteMany).
  claim: ""
  # A URL such as s3://BUCKET/PREFIX.
  s3: ""
  # A Secret with AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.
  credentialsSecret: ""
  # A ConfigMap whose key ca.crt verifies the S3 server. The image contains no CA certificates.
  caConfigMap: ""
  # Stops all nodes, and restores the latest backup to the first volume, which must be empty.
  restore: false
