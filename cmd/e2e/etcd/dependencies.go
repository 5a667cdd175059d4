//go:build dependencies

// Package etcd contains the end-to-end tests of the etcd API. See main_test.go and README.md.
package etcd

// The tests build etcd, etcdctl, h2spec and the upstream suites with the go command. These imports keep
// the required modules in go.mod. The file is never compiled.
import (
	_ "github.com/summerwind/h2spec/cmd/h2spec"
	_ "go.etcd.io/etcd/etcdctl/v3/ctlv3"
	_ "go.etcd.io/etcd/etcdutl/v3/etcdutl"
	_ "go.etcd.io/etcd/server/v3/etcdmain"
	_ "go.etcd.io/etcd/tests/v3/framework"
	_ "k8s.io/apiserver/pkg/storage/etcd3"
	_ "k8s.io/apiserver/pkg/storage/testing"
)
