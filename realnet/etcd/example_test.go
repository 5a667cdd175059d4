package etcd_test

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/openvstorage/arakoon-go/realnet/etcd"
	"github.com/openvstorage/arakoon-go/realnet/node"
)

// A program does not call Start itself. It passes Start to package node, which then serves etcd's API.
func ExampleStart() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "arakoon-example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	// Without Members, the node chooses a free loopback port. Otherwise, set Member.EtcdPort.
	n, err := node.Open(ctx, node.Config{Dir: dir, Etcd: etcd.Start})
	if err != nil {
		log.Fatal(err)
	}
	defer n.Close()
	if err := n.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	self := n.Member()
	fmt.Printf("etcdctl --endpoints %s:%d put colour green\n", self.Host, self.EtcdPort)
	<-n.Done() // serve until the node stops
}
