package etcdsim

import (
	"slices"
	"sync"
	"sync/atomic"

	"google.golang.org/grpc/balancer"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/resolver"

	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

const balancerName = "etcdsim_round_robin"

func init() { balancer.Register(builder{}) }

type builder struct{}

func (builder) Name() string { return balancerName }

func (builder) Build(cc balancer.ClientConn, _ balancer.BuildOptions) balancer.Balancer {
	return &roundRobin{cc: cc, picks: pickCounts{byMethod: map[string]int{}}}
}

// roundRobin is like gRPC's policy round_robin, which etcd's client uses, but keeps the endpoints in their
// configured order. gRPC serializes the calls of its methods and of the state listeners.
type roundRobin struct {
	cc        balancer.ClientConn
	endpoints []*endpoint
	picks     pickCounts
}

// pickCounts counts the calls of each method. With one count for all methods, the Go scheduler would decide
// where two calls go that start together, such as the keep-alive stream of a session and its first update.
type pickCounts struct {
	mu       sync.Mutex
	byMethod map[string]int
}

func (c *pickCounts) next(method string) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byMethod[method]++
	return c.byMethod[method]
}

type endpoint struct {
	address string
	conn    balancer.SubConn
	ready   bool
	// failure is the error of the latest attempt to connect, until one succeeds.
	failure error
}

// UpdateClientConnState implements balancer.Balancer.
func (b *roundRobin) UpdateClientConnState(state balancer.ClientConnState) error {
	old := b.endpoints
	b.endpoints = nil
	for _, wanted := range state.ResolverState.Endpoints {
		i := slices.IndexFunc(old, func(e *endpoint) bool { return e.address == wanted.Addresses[0].Addr })
		if i >= 0 {
			b.endpoints = append(b.endpoints, old[i])
			old = slices.Delete(old, i, i+1)
		} else if err := b.connect(wanted.Addresses[0]); err != nil {
			return err
		}
	}
	for _, e := range old {
		e.conn.Shutdown()
	}
	b.publish()
	return nil
}

func (b *roundRobin) connect(address resolver.Address) (err error) {
	e := &endpoint{address: address.Addr}
	listener := func(state balancer.SubConnState) { b.onState(e, state) }
	//lint:ignore SA1019 The notice is about several addresses, and gRPC has no other way to create a connection.
	if e.conn, err = b.cc.NewSubConn([]resolver.Address{address}, balancer.NewSubConnOptions{StateListener: listener}); err != nil {
		return err
	}
	b.endpoints = append(b.endpoints, e)
	e.conn.Connect()
	return nil
}

func (b *roundRobin) onState(e *endpoint, state balancer.SubConnState) {
	e.ready = state.ConnectivityState == connectivity.Ready
	switch state.ConnectivityState {
	case connectivity.Idle:
		e.conn.Connect()
	case connectivity.Ready:
		e.failure = nil
	case connectivity.TransientFailure:
		e.failure = state.ConnectionError
	case connectivity.Connecting:
	case connectivity.Shutdown:
		return
	}
	b.publish()
}

// publish passes the connections that are ready to gRPC.
func (b *roundRobin) publish() {
	p := &picker{picks: &b.picks, err: balancer.ErrNoSubConnAvailable}
	failures := 0
	for _, e := range b.endpoints {
		if e.ready {
			p.ready = append(p.ready, e)
		} else if e.failure != nil {
			failures++
		}
	}
	state := connectivity.Connecting
	if len(p.ready) > 0 {
		state = connectivity.Ready
	} else if failures > 0 && failures == len(b.endpoints) {
		state = connectivity.TransientFailure
		p.err = b.endpoints[0].failure
	}
	b.cc.UpdateState(balancer.State{ConnectivityState: state, Picker: p})
}

// The other methods of balancer.Balancer have nothing to do. The resolver of etcd's client never fails,
// and the connections are never idle.

func (*roundRobin) ResolverError(error)                                        {}
func (*roundRobin) UpdateSubConnState(balancer.SubConn, balancer.SubConnState) {}
func (*roundRobin) ExitIdle()                                                  {}
func (*roundRobin) Close()                                                     {}

type picker struct {
	ready []*endpoint
	picks *pickCounts
	err   error // returned if ready is empty
}

// Pick implements balancer.Picker.
func (p *picker) Pick(call balancer.PickInfo) (balancer.PickResult, error) {
	if len(p.ready) == 0 {
		return balancer.PickResult{}, p.err
	}
	// The offset keeps a read and the update that follows it from always going to the same node.
	offset := int(choice.StreamKey(0, call.FullMethodName) >> 33)
	turn := p.picks.next(call.FullMethodName)
	e := p.ready[(offset+turn)%len(p.ready)]
	if picked, wanted := call.Ctx.Value(pickedAddressKey{}).(*pickedAddress); wanted {
		picked.Store(&e.address)
	}
	return balancer.PickResult{SubConn: e.conn}, nil
}

// A pickedAddress in the context of a stream receives the address of the stream's node. The stream cannot be
// asked for its peer instead, because that turns off gRPC's retries.
type pickedAddress = atomic.Pointer[string]

type pickedAddressKey struct{}
