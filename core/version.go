package core

import "fmt"

// Version is the one number for all that nodes must agree about: what they say to each
// other, what an entry of the log does, what logs, stores and snapshots hold. A build
// speaks its own version and the one before, so nodes are replaced one at a time:
//
//	on a connection  the lower of both ends' versions
//	in the log       the cluster's: the lowest, until a master has heard that every node
//	                 speaks a higher one and an entry of KindVersion is chosen
//
// What a version adds enters the log only after that entry, so whatever is in a log is
// read by every node. From there on nothing goes back. To raise Version, add a line, and
// name the last commit of the version before in cmd/arakoon/e2e/faults/upgrade_test.go:
//
//	1  the first
//	2  KindVersion, KindBatch2; a genesis may say with which version the cluster began;
//	   the apply chain has the lengths of what a KindBatch2 gives back, not the bytes
//	3  members change: KindMembers, KindNoop, provisional waivers, Report, the epoch in envelopes
//	4  users and roles: updates with their caller's name, changes of users; stores and
//	   snapshots hold them
//	5  user functions: nodes say which they have; in a KindBatch5 calls have a bound, and
//	   a node that lacks the function stops. Features: the update that enables one, the updates of the
//	   revised key space, and a second tree in stores and snapshots
const (
	OldestVersion = Version - 1
	// Version is the newest that this build speaks.
	Version byte = 5
)

// NewerError says that a cluster has gone on to a version that this build doesn't speak.
type NewerError struct {
	Cluster byte     // what the cluster speaks
	Since   Instance // the instance that brought that version; 0: the cluster began with it
	Speaks  byte     // the newest that this build speaks
}

// Error says which build to start.
func (e *NewerError) Error() string {
	since := "its beginning"
	if e.Since != 0 {
		since = fmt.Sprintf("instance %d", e.Since)
	}
	return fmt.Sprintf("this cluster speaks version %d since %s, this build up to %d: start the newer build again",
		e.Cluster, since, e.Speaks)
}

// speaks is the newest version that this node speaks.
func (c *Config) speaks() byte {
	if c.Speaks == 0 {
		return Version
	}
	return c.Speaks
}

// Speaks returns the newest version that this node speaks.
func (n *Node) Speaks() byte { return n.cfg.speaks() }

// Version returns the cluster's version as far as this node knows what is chosen, and
// the instance that brought it; 0: the cluster began with it.
func (n *Node) Version() (version byte, since Instance) {
	version = 1
	if n.identity.genesis != nil {
		version = max(version, n.identity.genesis.Version)
	}
	if s := &n.locality.setting; s.Version > version {
		return s.Version, s.Since
	}
	return version, 0
}

// checkVersion refuses what a node of a newer build has left in the directory: also a
// version that may not have been chosen yet, for nobody could tell.
func (n *Node) checkVersion(accepted []Entry) error {
	v, since := n.Version()
	for _, e := range accepted {
		if needs := e.Value.Needs(); needs > v {
			v = needs
			since = e.Instance
		}
	}
	if v > n.cfg.speaks() {
		return &NewerError{Cluster: v, Since: since, Speaks: n.cfg.speaks()}
	}
	return nil
}

// Batch encodes updates as one value of the cluster's version.
func (n *Node) Batch(updates [][]byte) Value {
	v := EncodeBatch(updates)
	switch version, _ := n.Version(); {
	case version >= functionsVersion:
		v[0] = KindBatch5
	case version > 1:
		v[0] = KindBatch2
	}
	return v
}

// spoken is the version that a node was heard to speak, in its own messages.
type spoken struct {
	version byte
	heardAt Time // heard last
}

// heardVersion notes that the sender speaks at least the version of its message. The message must
// name this node's incarnation, or a stranger could get the version raised and lock out an older
// voter.
func (n *Node) heardVersion(env *Envelope) {
	if env.ToInc != n.cfg.Incarnation {
		return
	}
	n.learner.peers[env.From].spoken = spoken{max(env.Version, OldestVersion), n.now}
}

// raiseVersion lets a master raise the cluster's version to what every node speaks. Of
// each voter's seat it must have heard within a lease period, also if the disk there has
// no vote any more. A learner that is heard of holds it back too.
func (n *Node) raiseVersion() {
	now, _ := n.Version()
	if n.cfg.speaks() <= now || n.FreeSlots() == 0 || n.kindInFlight(KindVersion) {
		return
	}
	all := n.cfg.speaks()
	for seat, p := range n.learner.peers {
		recent := p.spoken.version != 0 && n.now <= p.spoken.heardAt.Add(n.cfg.LeasePeriod)
		switch {
		case Seat(seat) == n.cfg.Self:
		case recent:
			all = min(all, p.spoken.version)
		case p.voter != nil && !p.voter.Incarnation.IsZero():
			return
		}
	}
	if all > now {
		n.proposeControl(VersionValue(all))
	}
}

// foundedWith is the version with which a cluster begins whose first voters this node has
// heard of: what all of them speak.
func (n *Node) foundedWith(voters SeatSet) byte {
	all := n.cfg.speaks()
	for seat, p := range n.learner.peers {
		if voters.Has(Seat(seat)) && Seat(seat) != n.cfg.Self {
			all = min(all, p.spoken.version)
		}
	}
	if all <= 1 {
		return 0
	}
	return all
}

// Needs returns the lowest version in which a value can be read.
func (v Value) Needs() byte {
	switch {
	case v.Kind() == KindBatch5:
		return functionsVersion
	case v.Kind() == KindBatch2:
		return 2
	case v.Kind() == KindMembers, v.Kind() == KindNoop, v.Kind() == KindLocality && len(v) > 2 && v[2] > 1:
		return membersVersion
	case v.Kind() == KindVersion && len(v) > 1:
		return max(2, v[1])
	default:
		return 1
	}
}

// Needs returns the lowest version in which a record can be read, and the instance that
// brought it; 0: none did.
func (r *Record) Needs() (version byte, since Instance) {
	d := newDecoder(r.Bytes)
	switch {
	case r.Kind == RecordAccepted:
		return Value(r.Bytes).Needs(), r.Instance
	case r.Kind == RecordGenesis && d.U8() > 2:
		return d.U8(), 0
	case r.Kind == RecordSetting && d.U8() > 1:
		return max(d.U8(), min(r.Bytes[0], membersVersion)), d.instance()
	default:
		return 1, 0
	}
}

// SaidIn reports whether a version can express the whole message. If not, the message is not sent to
// a node of that version, which would take it for damage.
func (e *Envelope) SaidIn(version byte) bool {
	if version >= Version {
		return true
	}
	switch m := e.Msg.(type) {
	case *Identity:
		return m.Genesis == nil || m.Genesis.Version <= version
	case *Accept:
		for _, v := range m.Values {
			if v.Needs() > version {
				return false
			}
		}
	case *Promise:
		return entriesSaidIn(m.Entries, version)
	case *Entries:
		return entriesSaidIn(m.Entries, version)
	default:
	}
	return true
}

func entriesSaidIn(entries []Entry, version byte) bool {
	for k := range entries {
		if entries[k].Value.Needs() > version {
			return false
		}
	}
	return true
}

// VersionValue encodes the control entry that raises the cluster's version: version u8.
func VersionValue(version byte) Value { return Value{KindVersion, version} }
