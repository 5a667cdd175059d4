package model

import (
	"encoding/binary"

	"github.com/openvstorage/arakoon-go/core"
)

// Fence determines which chosen batches must not be executed. A batch with forwarded updates is
// skipped if it follows the barrier of a higher ballot, because the origin of those
// updates may have sent them again. Fence parses the values itself, so that it does not share the
// bugs of [core.LogState.Next]. The zero Fence is positioned before instance 1.
type Fence struct {
	round  uint64
	member uint32
}

// A barrier has a ballot after its kind, and a forwarded batch has one after its kind and stamp. More
// bytes follow in a forwarded batch and in a barrier.
const ballotBytes = 8 + 4

// Skips advances the fence past v and reports whether v must be skipped. It must be called once for
// each chosen value, in log order.
func (f *Fence) Skips(v core.Value) bool {
	at := 1
	if v.Kind() == core.KindForwarded {
		at += core.StampBytes
	}
	if len(v) <= at+ballotBytes {
		return false
	}
	ballot := Fence{round: binary.LittleEndian.Uint64(v[at:]), member: binary.LittleEndian.Uint32(v[at+8:])}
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
