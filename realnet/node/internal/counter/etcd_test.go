package main

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/realnet/etcd"
	"github.com/openvstorage/arakoon-go/realnet/node"
	"github.com/openvstorage/arakoon-go/realnet/node/nodetest"
)

func TestAKeySurvivesTheLossOfANode(t *testing.T) {
	cluster := nodetest.Start(t, 3, node.Config{Etcd: etcd.Start})
	cli, err := clientv3.New(clientv3.Config{Endpoints: cluster.EtcdEndpoints()})
	if err != nil {
		t.Fatal(err)
	}
	defer cli.Close()
	if _, err := cli.Put(t.Context(), "colour", "green"); err != nil {
		t.Fatal(err)
	}
	cluster.Stop(0)
	got, err := cli.Get(t.Context(), "colour")
	if err != nil || len(got.Kvs) != 1 {
		t.Fatalf("got %v, %v", got, err)
	}
}
