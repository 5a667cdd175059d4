package watch

import (
	"encoding/json"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/cli"
	"github.com/openvstorage/arakoon-go/kvstore/command"
)

// portsEnv makes this program a node. It names a file with the cluster's messaging ports.
const portsEnv = "ARAKOON_LAB_MESSAGING_PORTS"

// cutSignal cuts a node off from its peers, and the next one ends that. Clients still reach it.
const cutSignal = syscall.SIGUSR2

// ServeIfNode doesn't return if this process was started as a node.
func ServeIfNode() {
	if path := os.Getenv(portsEnv); path != "" {
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, cutSignal)
		go cutOnSignals(signals, path)
		cli.Main(command.Functions{finishFunction: finish})
	}
}

func cutOnSignals(signals <-chan os.Signal, portsPath string) {
	for range signals {
		var ports []int
		text, err := os.ReadFile(portsPath)
		if err == nil {
			err = json.Unmarshal(text, &ports)
		}
		for cut := true; cut && err == nil; {
			select {
			case <-signals:
				cut = false
			case <-time.After(5 * time.Millisecond): // for the connections that it has made meanwhile
			}
			err = dropPackets(ports, cut)
		}
		if err != nil {
			log.Fatal("the node can't be cut off: ", err)
		}
	}
}
