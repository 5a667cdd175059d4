package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Run is the interface through which the network uses the rest of the simulator.
type Run interface {
	Now() int64   // simulated time in nanoseconds
	Healed() bool // whether fault injection has ended, except on permanently faulty links
	Choose(id choice.Identity, kind choice.DecisionKind, odds choice.Odds) int

	// Schedule arranges for p to be passed to [Network.Arrive] at the given simulated time.
	Schedule(at int64, p *Packet)
	// Receive delivers a message to the destination process.
	Receive(env *core.Envelope)
	// NoteVersionMismatch is called when the two ends of a link support different protocol
	// versions, or when a message cannot be encoded in the negotiated version. understood reports
	// whether the message could be sent.
	NoteVersionMismatch(from, to uint8, understood bool)

	Count(f config.Fault)
	Line(kind trace.Kind, node uint8, format string, args ...any)
	Trace(node uint8, what string, env *core.Envelope)
	Fail(check, format string, args ...any)
}

// Process is the state of a node's process that is visible to the network.
type Process struct {
	Up             bool
	Life           uint32 // number of times the node has started
	MaxVersion     byte   // highest protocol version that the latest process supports
	Address        string // address that the latest process announces in its handshakes
	discards       uint32 // number of calls to Network.Discard for this node
	ClusterVersion byte   // cluster version known to the process, or 0 if not yet reported
}

// Packet is a frame in transit.
type Packet struct {
	From, To         uint8
	FromLife, ToLife uint32 // start counts of the sender and receiver when the frame was sent
	Epoch            uint32 // number of connection resets before the frame was sent
	discards         uint32 // value of the sender's Process.discards when the frame was sent
	Address          string // address that the sender has announced for the connection
	Mark             Mark
	Frame            []byte
}
