package host_test

import (
	"crypto/rand"
	"fmt"
	"log"
	"os"
	"runtime"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/host"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/osdisk"
)

// noPeers is the Network of a cluster with one node.
type noPeers struct{}

func (noPeers) SetVersion(byte, core.Instance) {}
func (noPeers) SetPeers([]core.Peer)           {}
func (noPeers) Send([]core.Envelope)           {}

// oneUpdate is a Handler that submits an update once the node is the master, and stops the Host after
// the response. Its methods run on the event loop, so they may use the Replica.
type oneUpdate struct {
	host    *host.Host
	replica *replica.Replica
	update  []byte // nil once it has been submitted
}

func (u *oneUpdate) BeforeFlush(now core.Time) {
	if u.update != nil && u.replica.Status(now).Serving {
		u.replica.Submit(replica.Request{Update: u.update, Tag: "my update"})
		u.update = nil
	}
}

func (u *oneUpdate) Respond(responses []replica.Response) {
	for _, response := range responses {
		fmt.Println("response to", response.Tag, "with error", response.Err)
		u.host.Stop()
	}
}

func (u *oneUpdate) AfterFlush(now core.Time) core.Time {
	if u.update != nil && u.replica.Status(now).Serving {
		return now // this Flush made the node the master, so BeforeFlush must run again
	}
	return core.Never
}

// This example runs a cluster of one node until it has replicated an update.
func Example() {
	dir, err := os.MkdirTemp("", "arakoon-example-")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	d, err := osdisk.New(dir)
	if err != nil {
		log.Fatal(err)
	}
	protocol := core.Config{
		ClusterID: "demo", Seats: []core.SeatConfig{{Name: "n0"}}, Seed: 1,
		LeasePeriod: core.DefaultLease, DiskTimeout: core.DefaultDiskTimeout, Alpha: core.DefaultAlpha,
	}
	cfg := replica.Config{Core: protocol, Dir: ".", Rand: func(b []byte) { _, _ = rand.Read(b) }}
	r, err := replica.Open(cfg, d, kvstore.New(kvstore.Options{}), sys.BootClock())
	if err != nil {
		log.Fatal(err)
	}

	h := host.New(r, host.Config{Clock: sys.BootClock, Yield: runtime.Gosched, MaxCalls: 100, MaxMessageBytes: 1 << 20})
	defer h.Close()
	update := command.Encode(command.Set{Key: "colour", Value: []byte("green")})
	if err := h.Run(noPeers{}, &oneUpdate{host: h, replica: r, update: update}); err != nil {
		log.Fatal(err)
	}
	// Output: response to my update with error <nil>
}
