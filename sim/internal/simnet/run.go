package simnet

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// Run is what a network needs of the run that it is part of.
type Run interface {
	Now() int64   // true time, ns
	Healed() bool // all faults have ended, but on links that stay broken
	Choose(id choice.Identity, kind choice.DecisionKind, odds choice.Odds) int

	// Schedule brings a packet back, to Arrive, at a true time.
	Schedule(at int64, p *Packet)
	// Receive hands a message over to the process at its addressee's seat.
	Receive(env *core.Envelope)
	// Lies reports whether a message must not leave, since its sender's state is wrong.
	HasDivergedData(env *core.Envelope) bool
	// Meet tells of a message between processes of different builds, or of one that can't be
	// sent between them.
	NoteVersionMismatch(from, to uint8, understood bool)

	Count(f config.Fault)
	Line(kind trace.Kind, node uint8, format string, args ...any)
	Trace(node uint8, what string, env *core.Envelope)
	Fail(check, format string, args ...any)
}

// Process is what others see of the process at a seat.
type Process struct {
	Up             bool
	Life           uint32 // processes started so far
	MaxVersion     byte   // the newest version of the process, or of the last one
	ClusterVersion byte   // what the cluster speaks, as the process knows; 0: it hasn't said
}

// Packet is a frame on its way.
type Packet struct {
	From, To         uint8
	FromLife, ToLife uint32 // of the processes at both ends when it was sent
	Epoch            uint32 // of its connection
	Mark             Mark
	Frame            []byte
}
