package timeline

import (
	"fmt"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// A HeldValue is a value that some nodes durably accepted for one instance in one ballot, at any
// time during the run.
type HeldValue struct {
	Instance uint64 `json:"instance"`
	Ballot   string `json:"ballot"`
	Value    string `json:"value"`
	Nodes    []int  `json:"nodes"`
	Chosen   bool   `json:"chosen"`
}

// Disputed returns the values that nodes durably accepted for the given instances, typically the
// instances named in a failure. The result is never nil.
func (t *Timeline) Disputed(instances []core.Instance) []HeldValue {
	all := []HeldValue{}
	g := t.w.Truth.Log
	for k, i := range instances {
		if slices.Contains(instances[:k], i) || i == 0 || int(i) >= len(g.Slots) {
			continue
		}
		s := &g.Slots[i]
		for _, v := range s.Votes {
			h := HeldValue{Instance: uint64(i), Ballot: v.Ballot.String(), Value: describeSlot(s, v.Digest), Nodes: []int{}, Chosen: s.Chosen && s.Digest == v.Digest}
			for seat := range core.Seat(config.MaxNodes) {
				if v.Seats.Has(seat) {
					h.Nodes = append(h.Nodes, int(seat))
				}
			}
			all = append(all, h)
		}
	}
	return all
}

// clip truncates text to n runes and appends an ellipsis if it was longer.
func clip(text string, n int) string {
	if r := []rune(text); len(r) > n {
		return string(r[:n]) + "…"
	}
	return text
}

// describeSlot describes the value in s that has the given digest. If the value is unknown, it
// returns the digest in hexadecimal.
func describeSlot(s *oracle.Slot, digest uint64) string {
	for k := range s.Values {
		if s.Values[k].Digest == digest {
			return clip(oracle.DescribeValue(s.Values[k].Value, describeUpdate), 300)
		}
	}
	return fmt.Sprintf("%x", digest)
}

func describeUpdate(encoded []byte) string {
	u, err := command.Decode(encoded)
	if err != nil {
		return err.Error()
	}
	return clip((&cluster.Request{Op: workload.Operation{Update: u}}).Describe(), 120)
}
