package host

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/vnet"
)

// Client is the simulated machine on which one client runs.
type Client struct {
	Number int // identifies the client in reports, starting at 1

	c       *Cluster
	net     *vnet.Process
	client  io.Closer // nil if the program closes the client itself
	user    string
	calls   int             // number of reads and updates
	watches int             // number of etcd watches
	updates []*history.Call // updates in flight
	// onExecution, if not nil, is called when the cluster next executes one of updates.
	onExecution func(*history.Call)
}

// AddClient adds a machine for a client.
func (c *Cluster) AddClient() *Client {
	k := &Client{c: c}
	c.act(func() {
		c.clients = append(c.clients, k)
		k.Number = len(c.clients)
		ip := netip.AddrFrom4([4]byte{10, 1, byte(k.Number >> 8), byte(k.Number)})
		k.net = c.network.AddMachine(fmt.Sprint("client ", k.Number), ip).Start()
	})
	return k
}

// Peers returns the nodes with the addresses of their ports.
func (c *Cluster) Peers() peer.Nodes { return c.nodes[0].baseConfig().Nodes }

// LimitsMailbox reports whether Options.Configure limits the number of calls in a node's mailbox.
func (c *Cluster) LimitsMailbox() bool { return c.nodes[0].baseConfig().Limits.MailboxCalls != 0 }

// RareHook returns the hook that Options.Configure gives to a node.
func (c *Cluster) RareHook() rare.Hook { return c.nodes[0].baseConfig().Environment.Rare }

// Dial opens a connection from the client's machine.
func (k *Client) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return k.net.Dial(ctx, network, address)
}

// NodeAt returns the name of the node with the given address, or the address itself if there is no such node.
// It does not require the mutex.
func (k *Client) NodeAt(address string) string {
	target, _ := netip.ParseAddrPort(address)
	for _, n := range k.c.nodes {
		if n.ip == target.Addr() {
			return n.name
		}
	}
	return address
}

// Adopt records that client runs on this machine and authenticates as user. The client is closed at
// the end of the seed.
func (k *Client) Adopt(client io.Closer, user string) {
	k.c.loop.Lock()
	defer k.c.loop.Unlock()
	k.client = client
	k.user = user
}

// UserOf returns the name in the client certificate of cfg, or "" if there is none.
func UserOf(cfg *tls.Config) string {
	if cfg == nil || cfg.GetClientCertificate == nil {
		return ""
	}
	certificate, err := cfg.GetClientCertificate(&tls.CertificateRequestInfo{})
	if err != nil || certificate.Leaf == nil {
		return ""
	}
	return certificate.Leaf.Subject.CommonName
}

// maxStackDepth is the number of callers that are recorded for a call.
const maxStackDepth = 32

// Callers returns the stack of its caller, for Source.
func Callers() []uintptr {
	var stack [maxStackDepth]uintptr
	return slices.Clone(stack[:runtime.Callers(2, stack[:])])
}

func (k *Client) add(call *history.Call) {
	call.Client = k.Number
	call.Sequence = k.calls
	call.User = k.user
	call.Begin = k.c.Now()
	k.c.progress.Store(call.Begin) // a busy loop may start before all goroutines have blocked at this time
	k.c.record.Calls = append(k.c.record.Calls, call)
}

// Begin records the start of a call, which may trigger a random fault. It must be called on the
// goroutine that makes the call. The function that it returns must be called at the end of the call,
// with a function that records the outcome.
func (k *Client) Begin(call *history.Call) (end func(complete func())) {
	call.Stack = Callers()
	c := k.c
	c.loop.Lock()
	defer c.loop.Unlock()
	if c.stopping {
		return func(func()) {}
	}
	k.calls++
	k.add(call)
	if call.IsUpdate() {
		k.updates = append(k.updates, call)
	}
	c.loop.After(0, uint64(k.Number), func() { c.onCall(k, call) })
	return func(complete func()) {
		c.loop.Lock()
		defer c.loop.Unlock()
		complete()
		call.End = c.Now()
		if call.Outcome == history.Answered {
			call.Node = k.net.LastSender.Name
		}
		k.updates = slices.DeleteFunc(k.updates, func(other *history.Call) bool { return other == call })
		c.reportProgress()
	}
}

// NativeConfig returns the configuration of a native client on this machine. Each timeout is slightly
// longer than its default, so that it never expires at the same instant as a timeout in the program.
// Otherwise the Go scheduler would decide which one takes effect.
func (k *Client) NativeConfig() client.Config {
	k.c.usesNativeKeys.Store(true)
	cfg := client.Config{Cluster: clusterID, Rand: rand.NewPCG(k.c.opts.Seed, uint64(k.Number)), Dial: k.Dial, Trace: k.traceNative,
		DialTimeout: client.DefaultDialTimeout + 101, StallTimeout: client.DefaultStallTimeout + 1009, ProbeDelay: client.DefaultProbeDelay + 2012,
		ResponseTimeout: client.DefaultResponseTimeout + 10007, MembersPeriod: time.Minute + 100003,
		TraceWatch: k.traceWatch}
	for _, n := range k.c.Peers() {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.Name, Addresses: n.Addresses(n.ClientPort)})
	}
	return cfg
}

func (k *Client) traceNative(_ context.Context, native client.Call) func(wire.Reply, error) {
	call := history.NewNativeCall(native)
	if call == nil {
		return func(wire.Reply, error) {}
	}
	end := k.Begin(call)
	return func(reply wire.Reply, err error) { end(func() { call.CompleteNative(reply, err) }) }
}

// MachineOf returns the machine of a client that was adopted. It must be called without the mutex.
func (c *Cluster) MachineOf(client io.Closer) *Client {
	c.loop.Lock()
	defer c.loop.Unlock()
	i := slices.IndexFunc(c.clients, func(k *Client) bool { return k.client == client && client != nil })
	if i < 0 {
		panic("simtest: the client was not created by Cluster.Client or etcdsim.Client in this seed. Next: use one of those, with options for your settings.")
	}
	return c.clients[i]
}
