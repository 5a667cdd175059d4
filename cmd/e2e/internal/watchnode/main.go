// Watchnode is the server that the tests in cmd/e2e/watch run. It is the arakoon command
// with two additions:
//
//   - The user function "finish" (see finish).
//   - SIGUSR2 partitions the node from its peers, and the next SIGUSR2 heals the partition. Clients
//     can still reach a partitioned node. This works only on Linux.
package main

import (
	"errors"
	"log"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/cli"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func main() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, syscall.SIGUSR2)
	go func() {
		for range signals {
			if err := partition(signals); err != nil {
				log.Fatal("cannot partition the node: ", err)
			}
		}
	}()
	cli.Main(command.Functions{"finish": finish})
}

// finish is a user function that marks the end of a test round. Its argument has the form "PREFIX
// ROUND". It deletes the key "s/ROUND" and sets the key "f" to ROUND, both under PREFIX.
func finish(tx command.Tx, arg command.Option) (command.Option, error) {
	prefix, round, _ := strings.Cut(string(arg.Bytes), " ")
	tx.Delete(prefix + "s/" + round)
	tx.Set(prefix+"f", []byte(round))
	return command.None, nil
}

// partition drops all packets from peers until it receives a signal on heal.
func partition(heal <-chan os.Signal) error {
	ports, err := messagingPorts()
	if err != nil {
		return err
	}
	// The filter is attached repeatedly, because the node keeps opening new connections.
	for {
		if err := dropPackets(ports, true); err != nil {
			return err
		}
		select {
		case <-heal:
			return dropPackets(ports, false)
		case <-time.After(5 * time.Millisecond):
		}
	}
}

// messagingPorts returns the messaging ports of all nodes in this node's configuration file.
func messagingPorts() ([]int, error) {
	i := slices.Index(os.Args, "--config")
	if i < 0 || i+1 == len(os.Args) {
		return nil, errors.New("the command line does not contain --config FILE")
	}
	cfg, _, err := config.Load(os.Args[i+1])
	if err != nil {
		return nil, err
	}
	var ports []int
	for _, node := range cfg.Nodes {
		ports = append(ports, node.MessagingPort)
	}
	return ports, nil
}
