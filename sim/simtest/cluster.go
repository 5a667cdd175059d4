package simtest

import (
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// Cluster is the simulated cluster for one seed. [Run] creates it and passes it to the test
// function. Its methods are safe for concurrent use by the goroutines of that function. A Cluster
// must not be used after its seed has finished.
//
// # Manual faults
//
// Methods such as [Cluster.Kill] and [Cluster.Partition] inject a fault in addition to the random
// faults, and return immediately. The fault ends after the duration d of virtual time, or when
// [Cluster.Heal] is called. Nodes are identified by the names that [Cluster.Nodes] returns. Methods
// that take a duration and a list of nodes panic if d is not positive, if the list is empty, or if
// a name is unknown.
type Cluster host.Cluster

func (c *Cluster) host() *host.Cluster { return (*host.Cluster)(c) }

// Seed returns the seed of this run. A program that needs random numbers should derive them from
// this value, so that failures can be replayed.
func (c *Cluster) Seed() uint64 { return c.host().Options().Seed }

// Nodes returns the names of all nodes, including nodes that are down: "n0", "n1", and so on.
func (c *Cluster) Nodes() []string { return c.host().Nodes() }

// Master returns the name of the current master, which is the node that holds the lease and serves
// updates and consistent reads. If there is no master, it blocks until one is elected.
func (c *Cluster) Master() string { return c.host().Master() }

// Client returns a new client that runs on its own simulated machine. Each option may change its
// configuration, and Client panics if the result is invalid. The client is closed automatically at the
// end of the seed. For reproducible runs, give each goroutine its own client.
//
// Failure reports identify clients by number, starting at 1, in the order in which they or their
// configurations were requested.
func (c *Cluster) Client(options ...func(*client.Config)) *client.Client {
	machine := c.host().AddClient()
	cfg := machine.NativeConfig()
	for _, option := range options {
		option(&cfg)
	}
	made, err := client.New(cfg)
	if err != nil {
		panic(err)
	}
	machine.Adopt(made, host.UserOf(cfg.TLS))
	return made
}

// ClientConfig returns the configuration for one new client, for programs that call [client.New]
// themselves. The program must close that client before the test ends. Call ClientConfig again for
// each additional client.
func (c *Cluster) ClientConfig() client.Config { return c.host().AddClient().NativeConfig() }
