package core

import (
	"cmp"
	"errors"
	"fmt"
)

// A single protocol version covers everything on which nodes must agree: the messages, the meaning
// of log entries, and the formats of logs, store files and snapshots. A binary supports its own
// version and that of the previous release, which allows rolling upgrades. It also reads the files of
// every version since OldestVersion.
//
// A connection uses the lower of the versions that its two ends support. The log uses the cluster
// version, which rises only after the master has seen that every node supports a higher version and
// a KindVersion entry has been chosen. The features of a version enter the log only after that
// entry, so every node can read every entry. The cluster version can never be lowered.
//
// An operator can hold the cluster version, so that a downgrade to the previous release remains possible (see
// Config.HeldVersion). A node with that option still sends messages in the newest version, but sets
// Envelope.Holds. The master then treats it as if it supported only the previous version. Whatever a node
// stores must therefore depend on the cluster version, and never on the version of a message.
//
// To introduce a version, add it to this list, and extend the functions that return the lowest
// version for a value, a record, a message or an update: Value.MinVersion, Record.MinVersion,
// Envelope.EncodableIn and command.NeedsVersion. The uses of placesSince are an example.
//
//	6  Release 0.2.0. Lower versions were never published.
//	7  Release 0.3.0. A quorum confirms reads (see confirm.go).
//	   Lease IDs differ between clusters (see kvstore/revisions.go), and a barrier can record the version.
//	   Forwarded updates carry deadlines, and followers report their lag (see appendTrailer).
//	   An etcd transaction can have more than 128 operations (see mvcc.NeedsVersion).
//	   Certificates can be revoked, login tokens expire, and users have shares of tables (see kvstore/auth).
//	   A handshake announces all ports and the etcd URLs of a node (see realnet/address).
//	8  A query carries the promise of its origin (see Query).
//	   An update can name the password with which its user has logged in (see command.UpdateAs).
//	   A recovered cluster waits for a majority of its voters (see Genesis.Awaited).
//	   Snapshot chunks, store files and heartbeat responses mark an unverified copy (see digests.go).
//	   Members can be added by address and have IDs for etcd's API, through any node (see reservation.go).
//	   A program that embeds a node has a role, and a handshake announces the hash of its token (see command.Program).
//	   The digests hash updates and large values with XXH3 (see kvstore/digest.go).
//	9  The membership records the disks of learners and the former addresses of members, and every message
//	   identifies a removed disk (see places.go). Listed IDs differ between clusters.
//	   A member call is bound to the ballot of one master (see member_calls.go).
//	   A handshake reports how the dialler's cluster lists the listener (see Called).
//	   Every message carries a checksum of the sender's last chosen values (see Window).
//	   A cluster that is created from existing data is forming until enough voters have that data (see founding.go).
//	   Messages and handshakes show whether a history has updates, and a history without any yields (see yield.go).
//	   A ReportReply carries the lease period of the master.
//	   Heartbeats, their responses and the incident file record a dispute about digests (see dispute.go).
//	   Every message shows whether its sender holds the cluster version (see Envelope.Holds).
const (
	// OldestVersion is the lowest cluster version that this binary can run, and whose files it reads.
	OldestVersion byte = 6
	// OldestPeerVersion is the lowest protocol version of a connection, which is that of the previous release.
	// The cluster version can be lower, for example until the master of a restored cluster has raised it.
	OldestPeerVersion byte = 8
	// Version is the highest protocol version that this binary supports.
	Version byte = 9
)

// holdSince is the protocol version that introduced Envelope.Holds.
const holdSince = 9

// ErrOldCluster is returned for the log of a cluster that was created before OldestVersion, even if
// the cluster was upgraded later. Such a log may contain entries whose rules this binary does not
// know, so applying them could silently produce a different state.
//
//archcheck:allow advice because many callers wrap the errors of opening files
var ErrOldCluster = errors.New("this cluster was created before release 0.2.0, and this binary cannot use its log. " +
	"Next: run the cluster with release 0.2.0, stop its writes, and back it up with arakoon backup create FILE. " +
	"Then stop all nodes, move their data aside, and run arakoon restore FILE --replace on one node with this release")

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
	return cmp.Or(c.MaxVersion, Version)
}

// wantedVersion returns the highest protocol version to which this node lets the cluster rise.
func (c *Config) wantedVersion() byte {
	return cmp.Or(c.HeldVersion, c.maxVersion())
}

// MaxVersion returns the highest protocol version that this node supports.
func (n *Node) MaxVersion() byte { return n.cfg.maxVersion() }

// Version returns the cluster's protocol version as of this node's commit index, and the instance
// at which that version took effect. since is 0 if the cluster was bootstrapped with that version.
func (n *Node) Version() (version byte, since Instance) {
	version = OldestVersion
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

// Batch encodes updates as a Value. The batch has the given stamp, unless that is zero.
func (n *Node) Batch(stamp WallTime, updates [][]byte) Value {
	if stamp == 0 {
		return EncodeBatch(updates)
	}
	return StampedBatch(stamp, updates)
}

// peerVersion records the highest protocol version that a peer accepts, according to its most recent message.
type peerVersion struct {
	version byte
	seenAt  Time // arrival time of the most recent message
}

// noteVersion records that the sender accepts the protocol version of its message, or only the previous version if
// the message has Envelope.Holds set. Only messages addressed to this node's incarnation count. Otherwise an
// unrelated node could cause the cluster version to be raised, which would lock out a voter that runs an older
// binary.
func (n *Node) noteVersion(env *Envelope) {
	if env.ToInc != n.cfg.Incarnation {
		return
	}
	version := max(env.Version, OldestVersion)
	if env.Holds {
		version = min(version, Version-1)
	}
	n.learner.peers[env.From].protocol = peerVersion{version, n.now}
}

// raiseVersion proposes raising the cluster's protocol version to the highest version that all
// nodes accept. The master must have received a message from every voter within the last lease
// period, possibly from a replacement disk that cannot vote yet. Voters that have been absent since
// the bootstrap are exempt. Any other node that was in contact during that period, such as a
// learner, also limits the version.
//
// The former voters for which a recovered cluster waits count as voters, because any of them may hold the version.
func (n *Node) raiseVersion() {
	current, _ := n.Version()
	all := n.cfg.wantedVersion()
	if all <= current || n.FreeSlots() == 0 || n.kindInFlight(KindVersion) {
		return
	}
	for seat, p := range n.learner.peers {
		recent := p.protocol.version != 0 && n.now <= p.protocol.seenAt.Add(n.cfg.LeasePeriod)
		switch {
		case Seat(seat) == n.cfg.Self:
		case recent:
			all = min(all, p.protocol.version)
		case p.voter != nil && !p.voter.Incarnation.IsZero(),
			n.identity.genesis.AwaitsReturn(n.members.Membership, n.NameOf(Seat(seat))):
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
// protocol version that all the given voters accept.
func (n *Node) bootstrapVersion(voters SeatSet) byte {
	all := n.cfg.wantedVersion()
	for seat, p := range n.learner.peers {
		if voters.Has(Seat(seat)) && Seat(seat) != n.cfg.Self {
			all = min(all, p.protocol.version)
		}
	}
	return max(all, OldestVersion)
}

// barrierValue returns the barrier for this node's ballot.
//
// The version with which a cluster was bootstrapped is in its genesis, which a state machine never
// sees. From version 7 on, the first barrier therefore records that version in the Setting.
func (n *Node) barrierValue() Value {
	v := BarrierValue(n.proposer.ballot, n.barrierTag())
	if version, _ := n.Version(); version > n.locality.setting.Version {
		v[barrierTagOffset-1] = version
	}
	return v
}

// recordedVersion returns the protocol version that the barrier v records, or 0 if there is none.
func (v Value) recordedVersion() byte {
	if _, ok := v.Barrier(); !ok || v[barrierTagOffset-1] == barrierFormat {
		return 0
	}
	return v[barrierTagOffset-1]
}

// MinVersion returns the lowest protocol version that can read v.
func (v Value) MinVersion() byte {
	if v.Kind() == KindVersion && len(v) > 1 {
		return max(OldestVersion, v[1])
	}
	return max(OldestVersion, v.recordedVersion())
}

// MinVersion returns the lowest protocol version that can read r, and the instance that introduced
// this requirement, or 0 if there is no such instance. The version is 0 if any version can read r.
func (r *Record) MinVersion() (version byte, since Instance) {
	d := newDecoder(r.Bytes)
	switch {
	case r.Kind == RecordAccepted:
		return Value(r.Bytes).MinVersion(), r.Instance
	case r.Kind == RecordGenesis && d.U8() > 2:
		return d.U8(), 0
	case r.Kind == RecordSetting && d.U8() > 1:
		return max(d.U8(), OldestVersion), d.instance()
	default:
		return 0, 0
	}
}

// EncodableIn reports whether the message can be represented in the given protocol version. If it
// cannot, the host must not send it to a node of that version, which would treat it as corrupt.
func (e *Envelope) EncodableIn(version byte) bool {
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
