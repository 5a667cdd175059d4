package node_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"github.com/openvstorage/arakoon-go/realnet/node"
)

func Example() {
	ctx := context.Background()
	dir, err := os.MkdirTemp("", "arakoon-example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)

	// Without Members, the node forms a cluster by itself, on free loopback ports.
	n, err := node.Open(ctx, node.Config{Dir: dir, LeasePeriod: 5 * time.Second})
	if err != nil {
		log.Fatal(err)
	}
	defer n.Close()
	if err := n.WaitReady(ctx); err != nil {
		log.Fatal(err)
	}
	if err := n.Client().Set(ctx, "colour", []byte("green")); err != nil {
		log.Fatal(err)
	}
	value, err := n.Client().Get(ctx, "colour")
	fmt.Println(string(value), err)
	// Output: green <nil>
}
