apiVersion: v2
name: arakoon
description: A strongly consistent key-value store that serves etcd's API
home: https://github.com/openvstorage/arakoon-go
version: 0.1.0
