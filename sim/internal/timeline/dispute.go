package timeline

import (
	"fmt"
	"slices"
	"strings"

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
			return describeValue(s.Values[k].Value)
		}
	}
	return fmt.Sprintf("%x", digest)
}

func describeValue(v core.Value) string {
	switch v.Kind() {
	case core.KindBarrier:
		b := oracle.ReadBallot(v[1:])
		return fmt.Sprintf("the barrier of %v", b)
	case core.KindCheckpoint:
		return "a freeze point"
	case core.KindVersion:
		return fmt.Sprintf("version %d", v[1])
	case core.KindArchive:
		return "the ID of the archive"
	case core.KindLocality:
		w, _ := v.Waiver()
		return w.String()
	}
	updates, err := v.Updates()
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, bytes := range updates {
		u, err := command.Decode(bytes)
		if err != nil {
			parts = append(parts, err.Error())
			continue
		}
		parts = append(parts, clip((&cluster.Request{Op: workload.Operation{Update: u}}).Describe(), 120))
	}
	return clip(strings.Join(parts, "; "), 300)
}
