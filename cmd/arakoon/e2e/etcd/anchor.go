//go:build anchor

package main

import (
	_ "github.com/stretchr/testify/require"
	_ "go.etcd.io/etcd/etcdctl/v3/ctlv3"
	_ "go.etcd.io/etcd/server/v3/etcdmain"
	_ "go.etcd.io/etcd/tests/v3/framework"
	_ "k8s.io/apiserver/pkg/storage/etcd3"
	_ "k8s.io/apiserver/pkg/storage/testing"

	_ "github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	_ "github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
)
