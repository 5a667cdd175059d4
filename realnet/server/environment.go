package server

import (
	"context"
	crand "crypto/rand"
	"encoding/binary"
	"net"
	"runtime"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
)

// Environment provides a node with its clock, its network and its randomness. The zero value uses those
// of the operating system. Together with Config.Disk, it lets package sim/simtest run an unmodified node
// on a simulated machine.
//
// Timers and the wall clock are not a part of the Environment. They come from package time, which
// package testing/synctest replaces with virtual time.
type Environment struct {
	// Clock returns the time on a monotonic clock, which is used for leases. The clock must continue
	// while the machine is suspended. Clock must be safe for concurrent use.
	Clock func() core.Time
	// Dial opens a connection to another node, like net.Dialer.DialContext.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// Listen opens a port at a host:port address, unless Config provides a listener for that port.
	Listen func(address string) (net.Listener, error)
	// Rand fills b with random bytes, which become the IDs of disks and clusters and the seeds of
	// timeouts. Outsiders must be unable to guess these IDs. The node does not call Rand concurrently.
	Rand func(b []byte)
	// Yield lets the other runnable goroutines run first, like runtime.Gosched. The event loop calls it to
	// collect the calls of a burst.
	Yield func()
	// Observer, if not nil, is informed of the node's progress.
	Observer Observer
	// Rare makes limits tiny and selects rare paths. It is off except in the simulation of the whole server.
	Rare rare.Hook
}

// An Observer is informed of the progress of a node. Its methods are called concurrently by the
// goroutines that do the work. They must not block, and must not modify their arguments.
type Observer interface {
	// Applied reports that the store has executed the value v of instance i.
	Applied(i core.Instance, v core.Value)
	// Traced reports an action of the consensus protocol.
	Traced(e core.Event)
	// Sent reports that the node has queued a message for the named peer.
	Sent(to string, m core.Message)
	// Received reports that a message from the named peer has arrived.
	Received(from string, m core.Message)
}

// setDefaults selects the clock, the randomness and the scheduler of the system. A nil Dial or Listen is left
// to its callers, because their defaults differ.
func (e *Environment) setDefaults() {
	if e.Clock == nil {
		e.Clock = sys.BootClock
	}
	if e.Rand == nil {
		e.Rand = random
	}
	if e.Yield == nil {
		e.Yield = runtime.Gosched
	}
}

// random fills b with bytes from the system's random number generator, which cannot fail on Linux.
func random(b []byte) { _, _ = crand.Read(b) }

// newSeed returns a seed for a pseudo-random number generator.
func (e *Environment) newSeed() uint64 {
	var seed [8]byte
	e.Rand(seed[:])
	return binary.LittleEndian.Uint64(seed[:])
}

// stateMachine returns the store as the Replica's state machine.
func (e *Environment) stateMachine(store *kvstore.Store) core.StateMachine {
	if e.Observer == nil {
		return store
	}
	return observedStore{store, e.Observer}
}

// observedStore reports each applied instance to an Observer.
type observedStore struct {
	*kvstore.Store
	observer Observer
}

// Apply implements core.StateMachine.
func (s observedStore) Apply(t core.Transition, wanted bool) ([]any, error) {
	results, err := s.Store.Apply(t, wanted)
	if err == nil {
		s.observer.Applied(t.Instance, t.Value)
	}
	return results, err
}

// trace returns the value for replica.Config.Trace.
func (e *Environment) trace() func(core.Event) {
	if e.Observer == nil {
		return nil
	}
	return e.Observer.Traced
}
