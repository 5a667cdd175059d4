name: Incompatibility with etcd
description: A program or a request works with etcd, but behaves differently with Arakoon.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: The section "Differences from etcd" of `docs/reference/etcd-api.md` lists the known differences.
  - type: input
    id: client
    attributes:
      label: Client
      description: Name the program or library, and its version.
    validations:
      required: true
  - type: textarea
    id: request
    attributes:
      label: Steps to reproduce
      description: A few `etcdctl` commands or a short program are ideal.
    validations:
      required: true
  - type: textarea
    id: etcd
    attributes:
      label: Result with etcd
      description: Include the version of etcd.
      render: text
    validations:
      required: true
  - type: textarea
    id: arakoon
    attributes:
      label: Result with Arakoon
      description: Include the output of `arakoon version`.
      render: text
    validations:
      required: true
