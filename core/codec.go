package core

import (
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core/le"
)

// MaxEntries is the maximum number of entries in an Entries message.
const MaxEntries = 64 * 1024

// Limits on the number of entries in a Promise and of values in an Accept. The decoder rejects
// messages that exceed them.
const (
	maxPromiseEntries = 4 * 1024 // generous, since correct acceptors send far fewer entries
	maxAcceptValues   = 1024
)

// envelopeVersion is the offset that is added to the protocol version to form the first byte of an
// encoded envelope.
const envelopeVersion = 3

// envelopeHolds is the bit of the first byte that encodes Envelope.Holds.
const envelopeHolds = 0x80

// ErrEnvelope is wrapped by every error that DecodeEnvelope returns.
var ErrEnvelope = errors.New("core: malformed envelope")

// AppendEnvelope appends the encoding of e to dst and returns the extended buffer. All integers are
// little-endian.
//
//	+---------+------+------+----+---------+---------+-------+-------+---------+
//	| version | kind | from | to | cluster | fromInc | toInc | epoch |  body   |
//	|   u8    |  u8  |  u8  | u8 |   16    |   16    |  16   |  u64  | by kind |
//	+---------+------+------+----+---------+---------+-------+-------+---------+
//
// The first byte is the protocol version plus 3, and its highest bit is Envelope.Holds.
// The sender's Branch follows the epoch: commit index u64, checksum u32, and the Lineage with a u16 length.
// The Clock (u64) comes next in the message kinds that have one. The message kinds that carry the sender's user
// functions have them before the body, as a u16 length followed by the hashes.
// Package core/frame adds framing and checksums, and can put many envelopes in one frame.
func AppendEnvelope(dst []byte, e *Envelope) []byte {
	first := envelopeVersion + max(e.Version, OldestPeerVersion)
	if e.Holds && e.Version >= holdSince {
		first |= envelopeHolds
	}
	dst = append(dst, first, byte(e.Msg.Kind()), byte(e.From), byte(e.To))
	dst = append(dst, e.Cluster[:]...)
	dst = append(dst, e.FromInc[:]...)
	dst = append(dst, e.ToInc[:]...)
	dst = appendUint64(dst, uint64(e.Epoch))
	dst = appendBranch(dst, e.Branch)
	if e.Msg.Kind().carriesClock() {
		dst = appendUint64(dst, uint64(e.Clock))
	}
	if e.Msg.Kind().carriesFunctions() {
		dst = le.AppendText(dst, string(e.Functions))
	}
	dst = appendMessage(dst, e.Msg)
	dst = appendTrailer(dst, e)
	if e.Version >= placesSince {
		dst = appendPlaceTrailer(dst, e)
	}
	return dst
}

// appendTrailer appends the fields that follow the body of a message.
func appendTrailer(dst []byte, e *Envelope) []byte {
	switch m := e.Msg.(type) {
	case *ReadIndex:
		dst = appendBallot(dst, m.Promised)
	case *Query:
		dst = appendBallot(dst, m.Promised)
	case *Renew, *ReportReply:
		dst = appendUint64(dst, uint64(e.Applied))
	case *HeartbeatReply:
		dst = appendUint64(dst, uint64(e.Lag))
		dst = le.AppendBool(dst, m.UnverifiedCopy)
	case *SnapshotChunk:
		dst = le.AppendBool(dst, m.Unverified)
	case *Forward:
		for k := range m.Updates {
			demand := m.Demand(k)
			dst = binary.LittleEndian.AppendUint32(dst, demand.VariableSteps)
			dst = appendUint64(appendUint64(dst, uint64(demand.Remaining)), uint64(demand.Waited))
		}
	default:
	}
	return dst
}

func (d *decoder) trailer(e *Envelope) {
	switch m := e.Msg.(type) {
	case *ReadIndex:
		m.Promised = d.ballot()
	case *Query:
		m.Promised = d.ballot()
	case *Renew, *ReportReply:
		e.Applied = d.instance()
	case *HeartbeatReply:
		e.Lag = time.Duration(d.U64())
		m.UnverifiedCopy = d.Bool()
	case *SnapshotChunk:
		m.Unverified = d.Bool()
	case *Forward:
		for k := range m.Demands {
			m.Demands[k].VariableSteps = d.U32()
			m.Demands[k].Remaining = time.Duration(d.U64())
			m.Demands[k].Waited = time.Duration(d.U64())
		}
	default:
	}
}

// appendPlaceTrailer appends the fields that protocol version 9 has added after the trailer.
func appendPlaceTrailer(dst []byte, e *Envelope) []byte {
	dst = appendUint64(dst, e.HeldID)
	dst = binary.LittleEndian.AppendUint32(append(dst, e.Window.Len), e.Window.Sum)
	if !e.Msg.Kind().abridgesBranch() {
		dst = appendUint64(dst, uint64(e.QuietFrom))
	}
	switch m := e.Msg.(type) {
	case *Identity:
		return append(le.AppendBool(dst, m.Forming), m.Outlives[:]...)
	case *Report:
		return appendUint64(dst, e.Imported)
	case *Removal:
		return le.AppendBool(dst, m.Misplaced)
	case *MemberCall:
		return le.AppendBool(appendBallot(dst, m.Ballot), m.Inherited)
	case *MemberReply:
		return appendBallot(dst, m.Ballot)
	case *ReportReply:
		return appendUint64(dst, uint64(m.Period))
	case *Heartbeat:
		return appendUint64(dst, uint64(m.Dispute))
	case *HeartbeatReply:
		return appendUint64(dst, uint64(m.Dispute))
	default:
		return dst
	}
}

func (d *decoder) placeTrailer(e *Envelope) {
	e.HeldID = d.U64()
	e.Window = Window{Len: d.U8(), Sum: d.U32()}
	if e.Msg != nil && !e.Msg.Kind().abridgesBranch() {
		e.QuietFrom = d.instance()
	}
	switch m := e.Msg.(type) {
	case *Identity:
		m.Forming = d.Bool()
		m.Outlives = d.incarnation()
	case *Report:
		e.Imported = d.U64()
	case *Removal:
		m.Misplaced = d.Bool()
	case *MemberCall:
		m.Ballot = d.ballot()
		m.Inherited = d.Bool()
	case *MemberReply:
		m.Ballot = d.ballot()
	case *ReportReply:
		m.Period = time.Duration(d.U64())
	case *Heartbeat:
		m.Dispute = SeatSet(d.U64())
	case *HeartbeatReply:
		m.Dispute = SeatSet(d.U64())
	default:
	}
}

// DecodeEnvelope decodes a single envelope that occupies all of b. The values in the result alias
// b, so b must not be modified afterwards. DecodeEnvelope is safe to use on untrusted input. It
// never panics, and allocates at most a small multiple of len(b).
func DecodeEnvelope(b []byte) (Envelope, error) {
	d := newDecoder(b)
	first := d.U8()
	version := first&^envelopeHolds - envelopeVersion
	if version < OldestPeerVersion || version > Version {
		return Envelope{}, fmt.Errorf("%w: protocol version %d, but this binary supports only %d to %d",
			ErrEnvelope, version, OldestPeerVersion, Version)
	}
	kind := MessageKind(d.U8())
	e := Envelope{From: Seat(d.U8()), To: Seat(d.U8()), Version: version, Holds: first&envelopeHolds != 0,
		Cluster: d.incarnation(), FromInc: d.incarnation(), ToInc: d.incarnation()}
	e.Epoch = d.instance()
	e.Branch = d.branch()
	if kind.carriesClock() {
		e.Clock = WallTime(d.U64())
	}
	if kind.carriesFunctions() {
		e.Functions = FunctionSet(d.Text())
	}
	e.Msg = decodeMessage(&d, kind)
	d.trailer(&e)
	if version >= placesSince {
		d.placeTrailer(&e)
	}
	if e.Msg == nil || !d.Done() || !e.Functions.wellFormed() || e.Holds && version < holdSince {
		return Envelope{}, fmt.Errorf("%w: kind %d, %d bytes", ErrEnvelope, kind, len(b))
	}
	return e, nil
}

// AddresseeOf returns the recipient's incarnation from an encoded envelope. It needs only the first
// 52 bytes, and returns zero if the input is shorter.
func AddresseeOf(envelope []byte) (to Incarnation) {
	const offset = 4 + 2*len(to)
	if len(envelope) >= offset+len(to) {
		copy(to[:], envelope[offset:])
	}
	return to
}

func appendMessage(dst []byte, msg Message) []byte {
	switch m := msg.(type) {
	case *Probe:
		return appendUint64(dst, m.ProcessID)
	case *Identity:
		return appendIdentity(dst, m)
	case *PreVote:
		return appendUint64(appendBallot(dst, m.B), uint64(m.From))
	case *PreVoteGranted:
		return appendBallot(dst, m.B)
	case *Prepare:
		return appendUint64(appendBallot(dst, m.B), uint64(m.From))
	case *Promise:
		return appendPromise(dst, m)
	case *Behind:
		return appendUint64(appendBallot(dst, m.B), uint64(m.Commit))
	case *Nack:
		dst = append(appendBallot(dst, m.B), byte(m.Reason))
		return appendUint64(appendBallot(dst, m.Promised), uint64(m.Commit))
	case *Accept:
		return appendAccept(dst, m)
	case *Accepted:
		return appendUint64(appendUint64(appendBallot(dst, m.B), uint64(m.Through)), uint64(m.Commit))
	case *Chosen:
		return appendUint64(appendBallot(dst, m.B), uint64(m.Commit))
	case *Heartbeat:
		dst = appendUint64(appendUint64(appendBallot(dst, m.B), m.Round), uint64(m.Period))
		dst = appendUint64(appendUint64(appendUint64(dst, uint64(m.First)), uint64(m.Commit)), uint64(m.Last))
		return appendDigestReports(dst, m.Digests)
	case *HeartbeatReply:
		dst = le.AppendBool(appendUint64(appendBallot(dst, m.B), m.Round), m.Granted)
		dst = appendUint64(appendUint64(appendBallot(dst, m.Promised), uint64(m.Last)), uint64(m.Commit))
		return appendDigests(le.AppendBool(le.AppendBool(le.AppendBool(dst, m.Ready), m.WantsToLead), m.Lags), m.Digests)
	case *Fetch:
		return appendUint64(appendUint64(dst, uint64(m.From)), uint64(m.Through))
	case *Entries:
		return appendEntries(appendUint64(dst, uint64(m.Commit)), m.Entries)
	case *Release:
		return appendBallot(dst, m.B)
	case *TimeoutNow:
		return appendUint64(appendBallot(dst, m.B), uint64(m.Commit))
	case *Report:
		dst = appendMemberID(appendUint64(dst, uint64(m.Applied)), m.VoidID)
		dst = le.AppendBool(le.AppendBool(dst, m.Damaged), m.MayLead)
		return appendDigests(le.AppendText(dst, m.Address), m.Digests)
	case *ReportReply:
		return appendDigests(appendUint64(dst, uint64(m.Commit)), m.Digests)
	case *SnapshotOffer, *SnapshotFetch, *SnapshotChunk:
		return appendSnapshot(dst, msg)
	case *Renew:
		dst = appendUint64(appendBallot(dst, m.B), m.Round)
		return appendUint64(appendUint64(dst, uint64(m.Period)), uint64(m.Commit))
	case *Loss:
		return appendBallot(appendUint64(dst, uint64(m.Instance)), m.Ballot)
	case *Removal:
		return appendUint64(dst, uint64(m.Commit))
	case *Obsolete:
		return le.AppendBool(append(dst, m.Successor[:]...), m.HasExtraUpdates)
	case *Confirm:
		return appendConfirm(dst, m)
	case *Confirmed:
		return appendConfirm(dst, (*Confirm)(m))
	case *Renewed:
		return appendUint64(appendBallot(dst, m.B), m.Round)
	case *MemberCall:
		return appendMemberCall(dst, m)
	case *MemberReply:
		return le.AppendText(append(appendUint64(dst, m.Call), byte(m.Reason)), string(m.Obstacle))
	case *Forward, *ForwardReply, *ReadIndex, *ReadIndexReply, *Query, *QueryReply:
		return appendForwarding(dst, msg)
	case *SpaceReport, *DiscardRequest, *IntactQuery, *IntactReply, *DiscardPermit:
		return appendSpace(dst, msg)
	case *LogHold, *LogRead, *LogReadReply:
		return appendArchiving(dst, msg)
	default:
		panic(fmt.Sprintf("core: no encoding for %T", msg))
	}
}

func decodeMessage(d *decoder, kind MessageKind) Message {
	switch kind {
	case KindProbe:
		return &Probe{ProcessID: d.U64()}
	case KindIdentity:
		return decodeIdentity(d)
	case KindPreVote:
		return &PreVote{B: d.ballot(), From: d.instance()}
	case KindPreVoteGranted:
		return &PreVoteGranted{B: d.ballot()}
	case KindPrepare:
		return &Prepare{B: d.ballot(), From: d.instance()}
	case KindPromise:
		return decodePromise(d)
	case KindBehind:
		return &Behind{B: d.ballot(), Commit: d.instance()}
	case KindNack:
		return &Nack{B: d.ballot(), Reason: Refusal(d.U8()), Promised: d.ballot(), Commit: d.instance()}
	case KindAccept:
		return decodeAccept(d)
	case KindAccepted:
		return &Accepted{B: d.ballot(), Through: d.instance(), Commit: d.instance()}
	case KindChosen:
		return &Chosen{B: d.ballot(), Commit: d.instance()}
	case KindHeartbeat:
		return &Heartbeat{B: d.ballot(), Round: d.U64(), Period: time.Duration(d.U64()),
			First: d.instance(), Commit: d.instance(), Last: d.instance(), Digests: d.digestReports()}
	case KindHeartbeatReply:
		return &HeartbeatReply{B: d.ballot(), Round: d.U64(), Granted: d.Bool(),
			Promised: d.ballot(), Last: d.instance(), Commit: d.instance(),
			Ready: d.Bool(), WantsToLead: d.Bool(), Lags: d.Bool(), Digests: d.digests()}
	case KindFetch:
		return &Fetch{From: d.instance(), Through: d.instance()}
	case KindEntries:
		return &Entries{Commit: d.instance(), Entries: d.entries(MaxEntries)}
	case KindRelease:
		return &Release{B: d.ballot()}
	case KindTimeoutNow:
		return &TimeoutNow{B: d.ballot(), Commit: d.instance()}
	case KindReport:
		m := &Report{Applied: d.instance(), VoidID: MemberID(d.U32()), Damaged: d.Bool(), MayLead: d.Bool(), Address: d.Text(), Digests: d.digests()}
		d.Failed = d.Failed || len(m.Address) > MaxAddressBytes
		return m
	case KindReportReply:
		return &ReportReply{Commit: d.instance(), Digests: d.digests()}
	case KindSnapshotOffer, KindSnapshotFetch, KindSnapshotChunk:
		return decodeSnapshot(d, kind)
	case KindRenew:
		return &Renew{B: d.ballot(), Round: d.U64(), Period: time.Duration(d.U64()), Commit: d.instance()}
	case KindLoss:
		return &Loss{Instance: d.instance(), Ballot: d.ballot()}
	case KindRemoval:
		return &Removal{Commit: d.instance()}
	case KindObsolete:
		return &Obsolete{Successor: d.incarnation(), HasExtraUpdates: d.Bool()}
	case KindConfirm:
		return new(d.confirm())
	case KindConfirmed:
		return new(Confirmed(d.confirm()))
	case KindRenewed:
		return &Renewed{B: d.ballot(), Round: d.U64()}
	case KindMemberCall:
		return d.memberCall()
	case KindMemberReply:
		return &MemberReply{Call: d.U64(), Reason: Reason(d.U8()), Obstacle: ObstacleKind(d.Text())}
	case KindForward, KindForwardReply, KindReadIndex, KindReadIndexReply, KindQuery, KindQueryReply:
		return decodeForwarding(d, kind)
	case KindSpaceReport, KindDiscardRequest, KindIntactQuery, KindIntactReply, KindDiscardPermit:
		return decodeSpace(d, kind)
	case KindLogHold, KindLogRead, KindLogReadReply:
		return decodeArchiving(d, kind)
	default:
		return nil
	}
}

func appendIdentity(dst []byte, m *Identity) []byte {
	dst = appendUint64(le.AppendBool(dst, m.Blank), m.Voters)
	dst = appendUint64(appendUint64(dst, uint64(m.Adopted)), m.ProcessID)
	dst = appendUint64(appendBallot(dst, m.Acked.B), uint64(m.Acked.Through))
	offset := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	if m.Genesis != nil {
		dst = EncodeGenesis(dst, m.Genesis)
		binary.LittleEndian.PutUint32(dst[offset:], uint32(len(dst)-offset-4))
	}
	return appendMemberID(dst, m.AckedBy)
}

func decodeIdentity(d *decoder) Message {
	m := &Identity{Blank: d.Bool(), Voters: d.U64(), Adopted: SeatSet(d.U64()), ProcessID: d.U64(),
		Acked: Acknowledged{B: d.ballot(), Through: d.instance()}}
	size := d.U32()
	if size > MaxGenesisBytes {
		d.Failed = true
	}
	if b := d.Take(int(size)); len(b) > 0 {
		g, err := DecodeGenesis(b)
		if err != nil {
			d.Failed = true
		}
		m.Genesis = g
	}
	m.AckedBy = MemberID(d.U32())
	return m
}

func appendPromise(dst []byte, m *Promise) []byte {
	dst = appendUint64(appendUint64(appendBallot(dst, m.B), uint64(m.From)), uint64(m.Commit))
	dst = appendEntries(dst, m.Entries)
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(m.Unknown)))
	for _, u := range m.Unknown {
		dst = appendBallot(appendUint64(dst, uint64(u.Instance)), u.Ballot)
	}
	return dst
}

func decodePromise(d *decoder) Message {
	m := &Promise{B: d.ballot(), From: d.instance(), Commit: d.instance(), Entries: d.entries(maxPromiseEntries)}
	for range d.count(maxPromiseEntries, 20) {
		m.Unknown = append(m.Unknown, Unknown{Instance: d.instance(), Ballot: d.ballot()})
	}
	return m
}

func appendAccept(dst []byte, m *Accept) []byte {
	dst = appendUint64(appendUint64(appendBallot(dst, m.B), uint64(m.First)), uint64(m.Commit))
	dst = binary.LittleEndian.AppendUint32(appendUint64(dst, uint64(m.From)), uint32(len(m.Values)))
	for _, v := range m.Values {
		dst = appendValue(dst, v)
	}
	return dst
}

func decodeAccept(d *decoder) Message {
	m := &Accept{B: d.ballot(), First: d.instance(), Commit: d.instance(), From: d.instance()}
	for range d.count(maxAcceptValues, 4) {
		m.Values = append(m.Values, d.value())
	}
	return m
}

func appendEntries(dst []byte, entries []Entry) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(entries)))
	for i := range entries {
		e := &entries[i]
		dst = appendValue(appendBallot(appendUint64(dst, uint64(e.Instance)), e.Ballot), e.Value)
	}
	return dst
}

func (d *decoder) entries(limit uint32) []Entry {
	var entries []Entry
	for range d.count(limit, 24) {
		entries = append(entries, Entry{Instance: d.instance(), Ballot: d.ballot(), Value: d.value()})
	}
	return entries
}

func (d *decoder) instance() Instance { return Instance(d.U64()) }

func appendUint64(dst []byte, v uint64) []byte { return binary.LittleEndian.AppendUint64(dst, v) }
