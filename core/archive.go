package core

import "encoding/binary"

// This file defines the log entry and the messages that continuous backup needs. The master copies
// chosen entries to an archive (see package kvstore/archive). Entries that are not archived yet must
// survive a change of master, so all nodes keep them, and a master whose own log does not reach back
// far enough reads them from a peer. The Node only authenticates the messages and relays them to its
// host. Package replica implements the protocol in loghold.go and logread.go.

type (
	// LogHold asks the recipient to keep the entries from instance From onward in its log, because
	// they are not archived yet.
	LogHold struct{ From Instance }
	// LogRead requests a prefix of the chosen entries in the range [From, Through], of about MaxBytes
	// bytes. Unlike a Fetch, it has no effect on the log of either node.
	LogRead struct {
		Ticket        Ticket
		From, Through Instance
		MaxBytes      uint32
	}
	// LogReadReply is the response to a LogRead. Entries is empty if the sender's log does not
	// contain the chosen entry at From.
	LogReadReply struct {
		Ticket  Ticket
		Entries []Entry
	}
)

// Kind implements Message.
func (*LogHold) Kind() MessageKind { return KindLogHold }

// Kind implements Message.
func (*LogRead) Kind() MessageKind { return KindLogRead }

// Kind implements Message.
func (*LogReadReply) Kind() MessageKind { return KindLogReadReply }

// UseArchive is the input that asks the master to record the ID of an archive in Setting.Archive.
// The request is dropped if no value can be proposed at present, or if such an entry is already in
// flight.
type UseArchive struct{ ID Incarnation }

func (UseArchive) isInput() {}

func (n *Node) onUseArchive(in UseArchive) {
	if in.ID.IsZero() || in.ID == n.locality.setting.Archive {
		return
	}
	if n.FreeSlots() > 0 && !n.kindInFlight(KindArchive) {
		n.proposeControl(ArchiveValue(in.ID))
	}
}

// ArchiveValue returns the control entry that sets Setting.Archive to id, which must not be zero.
func ArchiveValue(id Incarnation) Value { return append(Value{KindArchive}, id[:]...) }

// Archive returns the ID in a value that ArchiveValue created. ok is false for any other value.
func (v Value) Archive() (id Incarnation, ok bool) {
	if v.Kind() != KindArchive || len(v) != 1+len(id) {
		return id, false
	}
	copy(id[:], v[1:])
	return id, !id.IsZero()
}

// withArchive returns the setting that results from an archive ID that was chosen at instance i.
func (s Setting) withArchive(i Instance, id Incarnation) Setting {
	if i <= s.Instance {
		return s
	}
	s = s.advancedTo(i)
	s.Archive = id
	return s
}

// AddressLogKeepers returns an envelope with msg for each other node that keeps a log: the voters,
// and the nodes without a vote that have reported recently.
func (n *Node) AddressLogKeepers(msg Message) (envelopes []Envelope) {
	for seat := range Seat(len(n.cfg.Seats)) {
		disk := n.logKeeperAt(seat)
		if seat == n.cfg.Self || disk.IsZero() || n.Excludes(seat) {
			continue
		}
		env := n.envelope(seat, msg)
		env.ToInc = disk
		envelopes = append(envelopes, env)
	}
	return envelopes
}

// logKeeperAt returns the disk with which a peer currently runs, or zero if it is not known.
func (n *Node) logKeeperAt(seat Seat) Incarnation {
	p := &n.learner.peers[seat]
	a := &p.applicant
	v := n.voter(seat)
	// A voter that has its own disk again must receive holds at once, although its other disk reported recently.
	returned := v != nil && !v.Incarnation.IsZero() && p.incarnation == v.Incarnation
	reported := !a.disk.IsZero() && n.now <= a.seenAt.Add(n.cfg.diskTimeout())
	if !returned && reported && n.differsFromVoter(seat, a) {
		return a.disk
	}
	if v != nil {
		return v.Incarnation
	}
	return Incarnation{}
}

// onArchiveMessage relays a message about archiving. Only a voter may release entries. Chosen
// entries may be read by and from any node of the cluster, as in a Fetch.
func (n *Node) onArchiveMessage(env *Envelope) {
	if !n.matchesClusterAndDisk(env) {
		n.countRefusal("sender is no member")
		return
	}
	if m, ok := env.Msg.(*LogReadReply); ok && len(m.Entries) > 0 && !consecutiveEntries(m.Entries) {
		n.countRefusal("entries for a master or with a hole")
		return
	}
	if env.Msg.Kind() != KindLogHold || n.fromVoter(env) {
		n.relay(env)
	}
}

func appendArchiving(dst []byte, msg Message) []byte {
	switch m := msg.(type) {
	case *LogHold:
		return appendUint64(dst, uint64(m.From))
	case *LogRead:
		dst = appendTicket(dst, m.Ticket)
		dst = appendUint64(appendUint64(dst, uint64(m.From)), uint64(m.Through))
		return binary.LittleEndian.AppendUint32(dst, m.MaxBytes)
	case *LogReadReply:
		return appendEntries(appendTicket(dst, m.Ticket), m.Entries)
	default:
		panic("core: not a message about archiving")
	}
}

func decodeArchiving(d *decoder, kind MessageKind) Message {
	switch kind {
	case KindLogHold:
		return &LogHold{From: d.instance()}
	case KindLogRead:
		return &LogRead{Ticket: d.ticket(), From: d.instance(), Through: d.instance(), MaxBytes: d.U32()}
	default:
		return &LogReadReply{Ticket: d.ticket(), Entries: d.entries(MaxEntries)}
	}
}
