package spectrace

import (
	"fmt"
	"maps"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
)

// The specification submits batches to the disk one at a time, and needs to know at each restart
// which batches survived. Package core reports only log positions. This file therefore infers where
// each batch was submitted in the sequence of events, and whether the batch in flight survived a
// crash.

// specImage is the state that a node would recover from its disk.
type specImage struct {
	promised core.Ballot
	granted  bool
	// base is the last instance that is covered by a snapshot or was already committed at the
	// previous restart.
	base core.Instance
	log  map[core.Instance]specVote
}

type specVote struct {
	ballot core.Ballot
	digest uint64
}

// apply updates the image with the writes made by event e.
func (m *specImage) apply(e *core.Event) {
	m.promised = e.Promised
	switch e.Action {
	case core.ActAccept, core.ActPropose, core.ActHeld:
		m.log[e.Instance] = specVote{e.Ballot, e.ValueHash}
	case core.ActTake:
		if old, ok := m.log[e.Instance]; !ok || old.ballot.Less(e.Ballot) {
			m.log[e.Instance] = specVote{e.Ballot, e.ValueHash}
		}
	case core.ActLeaseReq, core.ActGrant:
		m.granted = true
	default: // other actions write at most the promise
	}
}

// matches reports whether the disk image m is consistent with the state found at a restart. Above
// the recovered commit index, both must have the same entries. Up to that index, m must have the
// same values as the node's in-memory log before the crash. The promises are compared only if the
// node is a voter.
func (m *specImage) matches(found, memory *specImage, commit core.Instance, votes bool) bool {
	if votes && m.promised != found.promised || m.granted != found.granted {
		return false
	}
	for i := m.base + 1; i <= commit; i++ {
		if v, ok := m.log[i]; !ok || v.digest != memory.log[i].digest {
			return false
		}
	}
	n := 0
	for i, v := range m.log { // iteration order does not affect the result
		if i > commit {
			n++
			if found.log[i] != v {
				return false
			}
		}
	}
	return n == len(found.log)
}

// after returns a copy of m with the writes of the given events applied.
func (t *Trace) after(m specImage, events []int) specImage {
	m.log = maps.Clone(m.log)
	for _, i := range events {
		m.apply(&t.Events[i].Event)
	}
	return m
}

// specDisk tracks the write batches of one node.
type specDisk struct {
	events  []int     // trace indexes of the events whose writes are not yet durable
	synced  int       // index of the most recent Sync event
	image   specImage // disk contents after the most recent sync
	reached core.Position
	commit  core.Instance // commit index after the most recent event
}

// specPlan lists the trace lines for disk writes that must be inserted before and after each event,
// by event index. A Hand line submits a batch to the disk, and a Sync line makes it durable.
type specPlan struct {
	before, after map[int][]string
}

func newSpecPlan() specPlan {
	return specPlan{before: map[int][]string{}, after: map[int][]string{}}
}

// plan infers the write batches of all nodes.
func (t *Trace) plan() (specPlan, error) {
	p := newSpecPlan()
	disks := make([]specDisk, t.Nodes())
	for k := range disks {
		disks[k] = specDisk{synced: -1, image: specImage{log: map[core.Instance]specVote{}}}
	}
	for i := range t.Events {
		ev := &t.Events[i]
		if ev.Kind != Action {
			continue
		}
		d := &disks[ev.Seat]
		switch ev.Event.Action {
		case core.ActRestart:
			if err := t.planRestart(&p, d, i); err != nil {
				return p, err
			}
		case core.ActSync:
			t.planSync(&p, d, i)
		case core.ActInstall: // a snapshot is durable before it is reported
			d.image.base = max(d.image.base, ev.Event.Instance)
		case core.ActHeld, core.ActGenesis, core.ActAdopt, core.ActSetting:
			// handled elsewhere or not modelled by the specification
		default:
			d.events = append(d.events, i)
		}
		d.commit = ev.Event.Commit
	}
	return p, nil
}

// planSync adds the trace lines that submit and sync one batch of writes. at is the index of the
// Sync event that made the batch durable. The submission is placed after the batch's last event,
// but not before the previous batch became durable.
func (t *Trace) planSync(p *specPlan, d *specDisk, at int) {
	durable := t.Events[at].Event.Durable
	k := 0
	for k < len(d.events) && t.Events[d.events[k]].Event.Position <= durable {
		k++
	}
	if k == 0 || durable == d.reached {
		return // the batch contains nothing that the specification models
	}
	for _, i := range d.events[:k] {
		d.image.apply(&t.Events[i].Event)
	}
	d.close(p, max(d.events[k-1], d.synced), at)
	d.events = d.events[k:]
	d.reached = durable
}

func (d *specDisk) close(p *specPlan, behind, at int) {
	p.after[behind] = append(p.after[behind], "Hand")
	p.before[at] = append(p.before[at], "Sync")
	d.synced = at
}

// planRestart determines which writes survived a crash. at is the index of the Restart event that
// followed the crash. The recovered state must match either the last batch known to be durable or
// the batch in flight.
func (t *Trace) planRestart(p *specPlan, d *specDisk, at int) error {
	ev := &t.Events[at]
	found := specImage{promised: ev.Event.Promised, granted: ev.Event.Round != 0, log: map[core.Instance]specVote{}}
	for i := at + 1; i < len(t.Events) && t.Events[i].Seat == ev.Seat && t.Events[i].Event.Action == core.ActHeld; i++ {
		found.apply(&t.Events[i].Event)
	}
	if ev.Event.Commit > d.commit { // a snapshot was installed just before the crash
		d.image.base = ev.Event.Commit
	}
	votes := t.Voters().Has(ev.Seat)
	memory := t.after(d.image, d.events)
	survived := d.image.matches(&found, &memory, ev.Event.Commit, votes)
	// The batch in flight was submitted after the previous batch became durable, so it includes at
	// least the events before that Sync.
	old := slices.IndexFunc(d.events, func(i int) bool { return i > d.synced })
	if old < 0 {
		old = len(d.events)
	}
	for k := 0; k <= len(d.events) && !survived; k++ {
		last := d.synced
		if k > 0 {
			last = max(last, d.events[k-1])
		}
		image := t.after(d.image, d.events[:k])
		ends := k == len(d.events) || k == 0 || t.Events[d.events[k]].Event.Position != t.Events[d.events[k-1]].Event.Position
		survived = k >= old && ends && image.matches(&found, &memory, ev.Event.Commit, votes)
		if survived {
			d.close(p, last, at)
		}
	}
	if !survived {
		return fmt.Errorf("sim: n%d restarted at %s with a state that matches no batch written to its log: last durable state %+v, recovered state %+v", ev.Seat, cluster.FormatTime(ev.At), d.image, found)
	}
	found.base = ev.Event.Commit
	*d = specDisk{synced: at, image: found}
	return nil
}
