apiVersion: v2
name: arakoon
description: A strongly consistent key-value store that serves etcd's API
version: 0.1.0
