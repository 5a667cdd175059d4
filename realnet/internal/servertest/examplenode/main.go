// Command examplenode runs an empty single-node cluster for the examples of package client. It prints the address
// of the client port, and runs until its standard input is closed. It then deletes the files of the node.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"

	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/servertest"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server"
)

func main() {
	home, err := os.MkdirTemp("", "arakoon-example-")
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(serve(home), os.RemoveAll(home)); err != nil {
		log.Fatal(err)
	}
}

func serve(home string) error {
	srv, err := servertest.Start(server.Config{
		ClusterID: "ricky", Name: "arakoon_0",
		Nodes: peer.Nodes{{Name: "arakoon_0", IPs: []string{"127.0.0.1"}}}, Home: home,
		Limits:       guard.Limits{HandshakeMS: int(nettest.Timeout.Milliseconds())},
		NodeSettings: config.NodeSettings{StoreCache: 8 << 20},
	})
	if err != nil {
		return err
	}
	fmt.Println(srv.ClientAddrs()[0])
	_, err = io.Copy(io.Discard, os.Stdin)
	return errors.Join(err, srv.Close())
}
