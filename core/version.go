package core

import "fmt"

// A single protocol version covers everything on which nodes must agree: the messages, the meaning
// of log entries, and the formats of logs, store files and snapshots. A binary supports its own
// version and the previous one, which allows rolling upgrades.
//
// A connection uses the lower of the versions that its two ends support. The log uses the cluster
// version, which rises only after the master has seen that every node supports a higher version and
// a KindVersion entry has been chosen. The features of a version enter the log only after that
// entry, so every node can read every entry. The cluster version can never be lowered.
//
// To raise Version, add a line to this history, and record the last commit of the previous version
// in cmd/arakoon/e2e/faults/upgrade_test.go:
//
//	1  Initial version.
//	2  KindVersion and KindBatch2. The genesis can record the initial version. For a
//	   KindBatch2, the apply chain hashes the lengths of results instead of their contents.
//	3  Membership changes: KindMembers, KindNoop, provisional waivers, Report, and the
//	   epoch in envelopes.
//	4  Users and roles: updates that carry the caller's name, and updates that change users.
//	   Store files and snapshots contain the users.
//	5  User functions: nodes advertise their functions, calls in a KindBatch5 are bounded,
//	   and a node that lacks a called function stops. Optional features: the update that
//	   enables one, MVCC updates, and a second tree in store files and snapshots.
//	6  Forwarding: its messages, KindForwarded, barriers that raise the fence, and the fence in
//	   store files and snapshots. Lanes, with Renew and Renewed. Owners of MVCC leases.
//	   The Removal message. Tags in barriers, the Lineage in the Setting, and the History in
//	   envelopes, with Compare and CompareReply.
//	   Recovered clusters: their genesis, and the Obsolete message.
//	   Promises that report lost entries, and the Loss message.
//	   Snapshots with several chunks in flight, and offers that name a follower.
//	   The messages about disk space, and the MVCC requests Purge and Trim.
//	   Store files with packs (meta page version 4).
//	   Split MVCC records, and the index of creations and deletions in the MVCC history.
//	   Stamps: KindBatch6, KindTimestamp, the Clock in envelopes, and the LogClock in store
//	   files and snapshots.
//	   Continuous backup: KindArchive, the archive in the Setting, LogHold and LogRead.
const (
	OldestVersion = Version - 1
	// Version is the highest protocol version that this binary supports.
	Version byte = 6
)

// NewerError is returned when the cluster uses a protocol version that this binary does not
// support.
type NewerError struct {
	Cluster    byte     // protocol version of the cluster
	Since      Instance // instance at which that version took effect, or 0 for the bootstrap
	MaxVersion byte     // highest version that this binary supports
}

// Error describes the version mismatch and advises starting the newer binary.
func (e *NewerError) Error() string {
	since := "bootstrap"
	if e.Since != 0 {
		since = fmt.Sprintf("instance %d", e.Since)
	}
	return fmt.Sprintf("this cluster has used protocol version %d since %s, but this binary supports at most version %d: start the newer binary again",
		e.Cluster, since, e.MaxVersion)
}

// maxVersion returns the highest protocol version that this node supports.
func (c *Config) maxVersion() byte {
	if c.MaxVersion == 0 {
		return Version
	}
	return c.MaxVersion
}

// MaxVersion returns the highest protocol version that this node supports.
func (n *Node) MaxVersion() byte { return n.cfg.maxVersion() }

// Version returns the cluster's protocol version as of this node's commit index, and the instance
// at which that version took effect. since is 0 if the cluster was bootstrapped with that version.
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

// checkVersion returns a *NewerError if the recovered state requires a newer protocol version than
// this node supports. It also checks the accepted entries above the commit index, because they may
// have been chosen.
func (n *Node) checkVersion(accepted []Entry) error {
	v, since := n.Version()
	for _, e := range accepted {
		if needs := e.Value.MinVersion(); needs > v {
			v = needs
			since = e.Instance
		}
	}
	if v > n.cfg.maxVersion() {
		return &NewerError{Cluster: v, Since: since, MaxVersion: n.cfg.maxVersion()}
	}
	return nil
}

// Batch encodes updates as a Value, using the batch kind that corresponds to the cluster's current
// protocol version. The batch has the given stamp, unless that is zero or the version has no stamps.
func (n *Node) Batch(stamp WallTime, updates [][]byte) Value {
	version, _ := n.Version()
	if version >= StampVersion && stamp != 0 {
		return StampedBatch(stamp, updates)
	}
	v := EncodeBatch(updates)
	switch {
	case version >= functionsVersion:
		v[0] = KindBatch5
	case version > 1:
		v[0] = KindBatch2
	}
	return v
}

// peerVersion records the protocol version of the most recent message from a peer.
type peerVersion struct {
	version byte
	seenAt  Time // arrival time of the most recent message
}

// noteVersion records that the sender supports at least the protocol version of its message. Only
// messages addressed to this node's incarnation count. Otherwise an unrelated node could cause the
// cluster version to be raised, which would lock out a voter that runs an older binary.
func (n *Node) noteVersion(env *Envelope) {
	if env.ToInc != n.cfg.Incarnation {
		return
	}
	n.learner.peers[env.From].protocol = peerVersion{max(env.Version, OldestVersion), n.now}
}

// raiseVersion proposes raising the cluster's protocol version to the highest version that all
// nodes support. The master must have received a message from every voter within the last lease
// period, possibly from a replacement disk that cannot vote yet. Voters that have been absent since
// the bootstrap are exempt. Any other node that was in contact during that period, such as a
// learner, also limits the version.
func (n *Node) raiseVersion() {
	current, _ := n.Version()
	if n.cfg.maxVersion() <= current || n.FreeSlots() == 0 || n.kindInFlight(KindVersion) {
		return
	}
	all := n.cfg.maxVersion()
	for seat, p := range n.learner.peers {
		recent := p.protocol.version != 0 && n.now <= p.protocol.seenAt.Add(n.cfg.LeasePeriod)
		switch {
		case Seat(seat) == n.cfg.Self:
		case recent:
			all = min(all, p.protocol.version)
		case p.voter != nil && !p.voter.Incarnation.IsZero():
			return
		case p.protocol.version != 0 && n.now <= p.protocol.seenAt.Add(n.cfg.diskTimeout()):
			// A learner with a longer lease period reports less often.
			all = min(all, p.protocol.version)
		}
	}
	if all > current {
		n.proposeControl(VersionValue(all))
	}
}

// bootstrapVersion returns the value of Genesis.Version for a new cluster, which is the highest
// protocol version that all the given voters support. Version 1 is represented as 0.
func (n *Node) bootstrapVersion(voters SeatSet) byte {
	all := n.cfg.maxVersion()
	for seat, p := range n.learner.peers {
		if voters.Has(Seat(seat)) && Seat(seat) != n.cfg.Self {
			all = min(all, p.protocol.version)
		}
	}
	if all <= 1 {
		return 0
	}
	return all
}

// MinVersion returns the lowest protocol version that can read v.
func (v Value) MinVersion() byte {
	switch {
	case v.Kind() == KindForwarded, v.Kind() == KindBarrier && len(v) == fencingBarrierBytes:
		return ForwardVersion
	case v.Kind() == KindBatch6, v.Kind() == KindTimestamp:
		return StampVersion
	case v.Kind() == KindArchive:
		return ArchiveVersion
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

// MinVersion returns the lowest protocol version that can read r, and the instance that introduced
// this requirement, or 0 if there is no such instance.
func (r *Record) MinVersion() (version byte, since Instance) {
	d := newDecoder(r.Bytes)
	switch {
	case r.Kind == RecordAccepted:
		return Value(r.Bytes).MinVersion(), r.Instance
	case r.Kind == RecordGenesis && d.U8() > 2:
		return d.U8(), 0
	case r.Kind == RecordSetting && len(r.Bytes) > 0 && r.Bytes[0] > 3:
		d.U8()
		return max(d.U8(), ForwardVersion), d.instance()
	case r.Kind == RecordSetting && d.U8() > 1:
		return max(d.U8(), min(r.Bytes[0], membersVersion)), d.instance()
	default:
		return 1, 0
	}
}

// EncodableIn reports whether the message can be represented in the given protocol version. If it
// cannot, the host must not send it to a node of that version, which would treat it as corrupt.
func (e *Envelope) EncodableIn(version byte) bool {
	if version >= Version {
		return true
	}
	if version < e.Msg.Kind().MinVersion() {
		return false
	}
	switch m := e.Msg.(type) {
	case *Identity:
		return m.Genesis == nil || m.Genesis.Version <= version
	case *Accept:
		for _, v := range m.Values {
			if v.MinVersion() > version {
				return false
			}
		}
	case *Promise:
		return entriesEncodableIn(m.Entries, version)
	case *Entries:
		return entriesEncodableIn(m.Entries, version)
	default:
	}
	return true
}

func entriesEncodableIn(entries []Entry, version byte) bool {
	for k := range entries {
		if entries[k].Value.MinVersion() > version {
			return false
		}
	}
	return true
}

// VersionValue returns the control entry that raises the cluster's protocol version.
func VersionValue(version byte) Value { return Value{KindVersion, version} }
