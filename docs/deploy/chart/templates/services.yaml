# This headless Service gives each pod a DNS name for peers and native clients. The names are published
# before the pods are ready, because a node becomes ready only after it has reached its peers.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "arakoon.name" . }}-nodes
  labels: {{ include "arakoon.selector" . }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{ include "arakoon.selector" . }}
  ports:
    - {name: client, port: 4000}
    - {name: messaging, port: 4010}
    - {name: admin, port: 4020}
    - {name: etcd, port: 2379}
---
# This Service gives etcd clients one address, because any ready node accepts any of their requests.
apiVersion: v1
kind: Service
metadata:
  name: {{ include "arakoon.name" . }}-etcd
  labels: {{ include "arakoon.selector" . }}
spec:
  selector: {{ include "arakoon.selector" . }}
  ports:
    - {name: etcd, port: 2379}
