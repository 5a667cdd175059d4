package model

import (
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/core"
)

// Fence determines which chosen batches must not be executed. A batch with forwarded updates is
// skipped if it follows the version 6 barrier of a higher ballot, because the origin of those
// updates may have sent them again. Fence parses the values itself, so that it does not share the
// bugs of [core.FenceAfter]. The zero Fence is positioned before instance 1.
type Fence struct {
	round  uint64
	member uint32
}

// Both a barrier and a forwarded batch start with their kind and a ballot. A version 6 barrier has
// one more byte.
const kindAndBallotBytes = 1 + 8 + 4

// Skips advances the fence past v and reports whether v must be skipped. It must be called once for
// each chosen value, in log order.
func (f *Fence) Skips(v core.Value) bool {
	if len(v) <= kindAndBallotBytes {
		return false
	}
	ballot := Fence{round: binary.LittleEndian.Uint64(v[1:]), member: binary.LittleEndian.Uint32(v[9:])}
	older := ballot.round < f.round || ballot.round == f.round && ballot.member < f.member
	if v.Kind() == core.KindBarrier && !older {
		*f = ballot
	}
	return v.Kind() == core.KindForwarded && older
}

// Executed is like Skips, but returns the updates of v that a state machine must execute.
func (f *Fence) Executed(v core.Value) ([][]byte, error) {
	if f.Skips(v) {
		return nil, nil
	}
	return v.Updates()
}
