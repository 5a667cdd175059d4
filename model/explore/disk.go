package explore

import (
	"encoding/binary"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
)

// disk models a node's log. It holds the durable state, the appends that are not yet durable, and
// the messages waiting for them. Its slices are shared between node states and must not be modified
// in place.
type disk struct {
	hard    core.HardState // hard state of the most recent durable append
	entries []core.Entry   // durable entry with the highest ballot for each instance, starting at 1
	votes   []vote         // every entry that has ever been durable on this disk, sorted
	pending []pending      // appends that are not yet durable, oldest first
	setting []byte         // most recent durable setting, encoded
	// announced is the highest ballot in any promise or vote that the node has sent.
	announced core.Ballot
}

// pending is an append that is not yet durable.
type pending struct {
	position core.Position
	state    core.HardState
	records  []core.Record
	held     []uint32 // messages to send once the append is durable, sorted by hash
}

// vote is an accepted entry. Its value is an index into Explorer.values.
type vote struct {
	instance core.Instance
	ballot   core.Ballot
	value    int32
}

func (v vote) compare(w vote) int {
	switch {
	case v.instance != w.instance:
		return int(v.instance) - int(w.instance)
	case v.ballot != w.ballot && less(v.ballot, w.ballot), v.ballot == w.ballot && v.value < w.value:
		return -1
	case v == w:
		return 0
	default:
		return 1
	}
}

// less reports whether ballot a is lower than b. It does not use the comparison in package core, so
// that a bug there cannot affect the checks.
func less(a, b core.Ballot) bool {
	return a.Round < b.Round || a.Round == b.Round && a.Member < b.Member
}

// overlay returns a copy of entries with the accepted records applied, keeping the entry with the
// highest ballot for each instance. It returns false if a record would leave a hole in the log.
func overlay(entries []core.Entry, records []core.Record) ([]core.Entry, bool) {
	out := slices.Clone(entries)
	for _, r := range records {
		if r.Kind != core.RecordAccepted {
			continue
		}
		e := core.Entry{Instance: r.Instance, Ballot: r.Ballot, Value: r.Bytes}
		switch k := int(r.Instance) - 1; {
		case k == len(out):
			out = append(out, e)
		case k < 0 || k > len(out):
			return nil, false
		case !less(e.Ballot, out[k].Ballot):
			out[k] = e
		}
	}
	return out, true
}

// log returns the entries that the running node can read, including those that are not yet durable.
func (d *disk) log() []core.Entry {
	entries := d.entries
	for _, p := range d.pending {
		entries, _ = overlay(entries, p.records) // host.write has already checked for holes
	}
	return entries
}

// hold adds envs to the messages in held, which are waiting for an fsync, and returns the result as
// a new slice. It omits the kinds of messages that the network drops. It also omits duplicates,
// because the messages are released together and the network can duplicate them anyway.
func (e *Explorer) hold(held []uint32, envs []core.Envelope) []uint32 {
	held = slices.Clone(held)
	for _, env := range envs {
		if !e.bounds.carries(env.Msg.Kind()) {
			continue
		}
		number := e.internMessage(env)
		k, found := slices.BinarySearchFunc(held, number, func(a, b uint32) int { return e.messages[a].hash.compare(e.messages[b].hash) })
		if !found {
			held = slices.Insert(held, k, number)
		}
	}
	return held
}

// sync makes the oldest pending append durable and returns it.
func (d *disk) sync(number func(core.Value) int32) pending {
	p := d.pending[0]
	d.pending = d.pending[1:]
	d.entries, _ = overlay(d.entries, p.records)
	d.hard = p.state
	for _, r := range p.records {
		switch r.Kind {
		case core.RecordAccepted:
			d.note(vote{r.Instance, r.Ballot, number(r.Bytes)})
		case core.RecordSetting:
			d.setting = r.Bytes
		default: // bootstrap records, which the explorer does not need
		}
	}
	return p
}

func (d *disk) note(v vote) {
	k, found := slices.BinarySearchFunc(d.votes, v, vote.compare)
	if !found {
		d.votes = slices.Insert(slices.Clone(d.votes), k, v)
	}
}

// has reports whether an entry for instance i in ballot b has ever been durable on this disk.
func (d *disk) has(i core.Instance, b core.Ballot) bool {
	return slices.ContainsFunc(d.votes, func(v vote) bool { return v.instance == i && v.ballot == b })
}

// restored returns the state that a node recovers from this disk at startup.
func (d *disk) restored(g *core.Genesis) core.Restored {
	r := core.Restored{HardState: d.hard, Genesis: g, Adopted: g.VoterSeats(), Applied: d.hard.Commit, Setting: d.setting}
	for _, e := range d.entries {
		if e.Instance > r.Commit {
			r.Entries = append(r.Entries, e)
		}
	}
	return r
}

// append appends a canonical encoding of the disk to dst. Two disks are equal if their encodings
// are.
func (d *disk) append(dst []byte, e *Explorer) []byte {
	dst = appendHard(dst, d.hard)
	dst = appendBallot(dst, d.announced)
	dst = append(binary.AppendUvarint(dst, uint64(len(d.setting))), d.setting...)
	dst = append(dst, byte(len(d.entries)))
	for _, x := range d.entries {
		dst = appendEntry(dst, x.Instance, x.Ballot, x.Value)
	}
	dst = append(dst, byte(len(d.votes)))
	for _, v := range d.votes {
		dst = appendEntry(dst, v.instance, v.ballot, e.values[v.value])
	}
	dst = append(dst, byte(len(d.pending)))
	for _, p := range d.pending {
		dst = binary.AppendUvarint(dst, uint64(p.position))
		dst = appendHard(dst, p.state)
		dst = append(dst, byte(len(p.records)), byte(len(p.held)))
		for _, r := range p.records {
			dst = appendEntry(append(dst, byte(r.Kind)), r.Instance, r.Ballot, r.Bytes)
		}
		for _, k := range p.held {
			h := e.messages[k].hash
			dst = binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(dst, h.hi), h.lo)
		}
	}
	return dst
}

func appendBallot(dst []byte, b core.Ballot) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(dst, b.Round), uint64(b.Member))
}

func appendHard(dst []byte, h core.HardState) []byte {
	dst = binary.AppendUvarint(appendBallot(dst, h.Promised), uint64(h.Commit))
	return binary.AppendUvarint(dst, uint64(h.LongestLease))
}

func appendEntry(dst []byte, i core.Instance, b core.Ballot, v []byte) []byte {
	dst = binary.AppendUvarint(appendBallot(binary.AppendUvarint(dst, uint64(i)), b), uint64(len(v)))
	return append(dst, v...)
}
