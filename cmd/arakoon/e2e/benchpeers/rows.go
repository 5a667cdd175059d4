package benchpeers

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/load"
)

// The data, and how long a cluster may be silent.
const (
	keyCount   = 10_000
	valueBytes = 100
	timeout    = 30 * time.Second
)

// referenceCommit is the earlier build, unless another one is given: the goals were set against it.
const referenceCommit = "0d0c36a"

// noWorse is the least ratio that counts as no loss: two clusters of one build differ by as much.
const noWorse = 0.95

// wiring is how clients reach our nodes. etcd's always share one client of its library, in clear text.
type wiring string

const (
	shared wiring = "shared" // one client of the library for all: their requests travel together
	own    wiring = "own"    // each has its own connection, as separate programs have
	ownTLS wiring = "tls"    // the same, and all ports speak mutual TLS
	bare   wiring = "bare"   // each has a socket, without the library
)

func (w wiring) String() string {
	if w == ownTLS {
		return "own, TLS"
	}
	return string(w)
}

// row is one line of the tables. The goals are least ratios; 0: none.
type row struct {
	wiring          wiring
	etcd, reference float64
}

// group is the rows of one load, which are measured in the same rounds.
type group struct {
	load load.Load
	rows []row
}

// groups has reads first: until then all stores have had the same updates.
var groups = []group{
	{nativeLoad(load.Reads, 1, 1), []row{{own, 17, noWorse}, {ownTLS, 0, noWorse}, {bare, 17, noWorse}}},
	{nativeLoad(load.Reads, 64, 1), []row{{shared, 10, noWorse}, {own, 10, noWorse}, {ownTLS, 0, noWorse}, {bare, 10, noWorse}}},
	{nativeLoad(load.Reads, 256, 1), []row{{shared, 8, noWorse}, {own, 8, noWorse}, {ownTLS, 0, noWorse}, {bare, 8, noWorse}}},
	{nativeLoad(load.Ranges, 16, 1000), []row{{own, 0, 1.2}}},
	{nativeLoad(load.Updates, 1, 1), []row{{own, 2.5, noWorse}, {ownTLS, 0, noWorse}, {bare, 2.5, noWorse}}},
	{nativeLoad(load.Updates, 64, 1), []row{{shared, 6.5, noWorse}, {own, 6.5, 1.25}, {ownTLS, 0, noWorse}, {bare, 6.5, 1.25}}},
	{nativeLoad(load.Updates, 256, 1), []row{{shared, 6.5, noWorse}, {own, 6.5, 1.1}, {ownTLS, 0, noWorse}, {bare, 6.5, 1.1}}},
	{nativeLoad(load.Sequences, 16, 100), []row{{own, 0, 1.1}}},
}

func nativeLoad(kind load.Kind, clients, batch int) load.Load {
	return load.Load{Kind: kind, Clients: clients, Batch: batch, Timeout: timeout}
}

// name is a row's name for programs, and for --only.
func (g *group) name(r row) string {
	return fmt.Sprintf("%s_%d_%s", g.load.Kind, g.load.Clients, string(r.wiring))
}

// withEtcd reports whether etcd gets this load too.
func (g *group) withEtcd() bool { return g.load.Batch == 1 }
