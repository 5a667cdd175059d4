package core

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// This file defines the messages and the log entry with which any node can serve clients on behalf
// of the master. The Node only authenticates these messages and relays them to its host. Package
// replica implements the protocol, and describes it in forward.go.

// Limits on forwarding messages. The decoder rejects messages that exceed them.
const (
	// MaxForwarded is the number of consecutive sequence numbers that one process may have in
	// flight.
	MaxForwarded = 8192
	// MaxQueries is the maximum number of items in a Query or a QueryReply.
	MaxQueries = 2048
	// MaxQueryBytes is the maximum size of a query for LeaderTasks.Query, and of its result.
	MaxQueryBytes = 128
)

// In each of these messages, Origin is the Config.ProcessID of the process that serves the client.
// It prevents a restarted node from using a response that was meant for its predecessor.
type (
	// Forward asks the master of ballot B to propose Updates, which have consecutive sequence
	// numbers starting at First. The origin will never again ask about a sequence number below
	// Floor.
	//
	// A Forward without updates is a poll. It requests the status of the sequence numbers in
	// [Floor, First), and Poll identifies it. A master in a ballot other than B responds to any
	// Forward with only its own ballot.
	Forward struct {
		B       Ballot
		Origin  uint64
		Floor   uint64
		First   uint64
		Poll    uint64
		Updates [][]byte
		// Demands[k] describes Updates[k]. Missing elements are sent as zero values.
		Demands []Demand
	}
	// ForwardReply reports the status of consecutive sequence numbers, starting at First, at the
	// master of ballot B. Each status is one byte that package replica defines. Poll is that of the
	// Forward, or 0 if the master reports a refusal without having been polled.
	ForwardReply struct {
		B        Ballot
		Origin   uint64
		Poll     uint64
		First    uint64
		Statuses []byte
	}

	// ReadIndex requests the master's commit index for linearizable reads. Number increases with
	// each request of the origin. Promised is the origin's Node.CountedPromise when it sent the request,
	// and confirms the reads that it held at that time.
	ReadIndex struct {
		Origin, Number uint64
		Promised       Ballot
	}
	// ReadIndexReply carries a commit index that covers every update that was acknowledged before the
	// request was sent. If Number is 0, the message only announces the commit index to a node
	// that receives no Accept messages.
	ReadIndexReply struct {
		Origin, Number uint64
		Commit         Instance
	}

	// Query carries queries for the master's LeaderTasks. Its field Promised has the same meaning as
	// ReadIndex.Promised, but confirms only the queries in this message.
	Query struct {
		Origin   uint64
		Items    []QueryItem
		Promised Ballot
	}
	// QueryReply carries the results of queries, in any order.
	QueryReply struct {
		Origin uint64
		Items  []QueryItem
	}
)

// QueryItem is a query or its result, with the number that the origin gave to the query.
type QueryItem struct {
	Number uint64
	Bytes  []byte
}

// Kind implements Message.
func (*Forward) Kind() MessageKind { return KindForward }

// Kind implements Message.
func (*ForwardReply) Kind() MessageKind { return KindForwardReply }

// Kind implements Message.
func (*ReadIndex) Kind() MessageKind { return KindReadIndex }

// Kind implements Message.
func (*ReadIndexReply) Kind() MessageKind { return KindReadIndexReply }

// Kind implements Message.
func (*Query) Kind() MessageKind { return KindQuery }

// Kind implements Message.
func (*QueryReply) Kind() MessageKind { return KindQueryReply }

// onForwardRequest relays a request from a node that serves clients. Learners serve clients too, so
// the sender does not have to be a voter. A replaced disk is refused like a removed node, because a
// forwarded update may act as any user.
func (n *Node) onForwardRequest(env *Envelope) {
	if !n.matchesClusterAndDisk(env) {
		n.countRefusal("sender is no member")
		return
	}
	if n.replaced(env.From, env.FromInc) {
		n.countRefusal("request forwarded by a removed node")
		return
	}
	if m, reads := env.Msg.(*ReadIndex); reads {
		if n.proposer.role == RoleMaster && n.proposer.commitNoticeAt != Never {
			n.proposer.commitNoticeAt = n.now // the reads will wait for this commit index
		}
		if !n.maySend(env) { // only the promise of a current voter confirms anything
			env.Msg = &ReadIndex{Origin: m.Origin, Number: m.Number}
		}
	}
	if m, queries := env.Msg.(*Query); queries && !n.maySend(env) {
		env.Msg = &Query{Origin: m.Origin, Items: m.Items}
	}
	n.relay(env)
}

// Removed reports whether the master refuses the requests that this node forwards, because the node
// was removed from the cluster or has not been admitted, or another disk has taken over its vote.
func (n *Node) Removed() bool {
	return n.WasRemoved() || n.Misplaced() || n.replaced(n.cfg.Self, n.cfg.Incarnation)
}

// replaced reports whether another disk has taken over the vote of the given disk.
func (n *Node) replaced(seat Seat, disk Incarnation) bool {
	return !n.IsVoter(seat, disk) && slices.Contains(n.members.Retired, disk)
}

// onForwardResponse relays the master's response to a forwarded request. A node without a vote
// receives no Accept messages, so it fetches the entries that its clients are waiting for.
func (n *Node) onForwardResponse(env *Envelope) {
	if !n.matchesClusterAndDisk(env) {
		n.countRefusal("sender is no member")
		return
	}
	if m, ok := env.Msg.(*ReadIndexReply); ok && !n.votes() && n.fromVoter(env) {
		n.fetchAnnounced(env.From, m.Commit)
	}
	n.relay(env)
}

// ForwardedRun identifies consecutive updates of a KindForwarded batch that have the same origin
// and consecutive sequence numbers.
type ForwardedRun struct {
	Origin uint64 // Config.ProcessID of the process that responds to the clients
	First  uint64 // sequence number of the first update
	Index  int    // position of the first update in the batch
	Count  int
}

// The payload of a KindForwarded value precedes an ordinary batch with a header:
//
//	+-------+-------+--------+------+------------------------------------------------------+-------+
//	| stamp | round | member | runs | per run: origin u64, first u64, index u16, count u16 | batch |
//	|  u64  |  u64  |  u32   | u16  |                                                      |       |
//	+-------+-------+--------+------+------------------------------------------------------+-------+
const (
	forwardedHeaderBytes = StampBytes + 8 + 4 + 2
	forwardedRunBytes    = 8 + 8 + 2 + 2
)

// ForwardedBytes returns the number of bytes by which a KindForwarded value with the given number
// of runs exceeds BatchBytes.
func ForwardedBytes(runs int) int { return forwardedHeaderBytes + runs*forwardedRunBytes }

// ForwardedValue encodes a batch that the master of ballot b proposes, and in which runs identifies
// the forwarded updates. stamp is zero if the master has no wall clock.
func ForwardedValue(b Ballot, stamp WallTime, runs []ForwardedRun, updates [][]byte) Value {
	v := make([]byte, 0, ForwardedBytes(len(runs))+BatchBytes(len(updates), totalBytes(updates)))
	v = appendBallot(appendUint64(append(v, KindForwarded), uint64(stamp)), b)
	v = binary.LittleEndian.AppendUint16(v, uint16(len(runs)))
	for _, run := range runs {
		v = appendUint64(appendUint64(v, run.Origin), run.First)
		v = binary.LittleEndian.AppendUint16(v, uint16(run.Index))
		v = binary.LittleEndian.AppendUint16(v, uint16(run.Count))
	}
	return appendUpdates(v, updates)
}

// splitForwarded returns the parts of a KindForwarded value. ok is false if v has another kind or
// its header is truncated.
func (v Value) splitForwarded() (b Ballot, runs, batch []byte, ok bool) {
	if v.Kind() != KindForwarded {
		return b, nil, nil, false
	}
	d := newDecoder(v[1:])
	d.Take(StampBytes)
	b = d.ballot()
	runs = d.Take(int(d.U16()) * forwardedRunBytes)
	return b, runs, d.Rest, !d.Failed
}

// ProposedIn returns the ballot in which a KindForwarded value was first proposed. ok is false for
// any other value.
func (v Value) ProposedIn() (b Ballot, ok bool) {
	b, _, _, ok = v.splitForwarded()
	return b, ok
}

// Runs returns the forwarded updates in a KindForwarded value, and nil for any other value. The
// caller must check the positions against the number of updates.
func (v Value) Runs() []ForwardedRun {
	_, encoded, _, ok := v.splitForwarded()
	if !ok {
		return nil
	}
	runs := make([]ForwardedRun, len(encoded)/forwardedRunBytes)
	d := newDecoder(encoded)
	for k := range runs {
		runs[k] = ForwardedRun{Origin: d.U64(), First: d.U64(), Index: int(d.U16()), Count: int(d.U16())}
	}
	return runs
}

func (v Value) forwardedUpdates() ([][]byte, error) {
	_, _, batch, ok := v.splitForwarded()
	if !ok {
		return nil, fmt.Errorf("%w: forwarded batch of %d bytes is too short for its header", errValue, len(v))
	}
	return batchUpdates(batch)
}

func appendForwarding(dst []byte, msg Message) []byte {
	switch m := msg.(type) {
	case *Forward:
		dst = appendUint64(appendBallot(dst, m.B), m.Origin)
		dst = appendUint64(appendUint64(appendUint64(dst, m.Floor), m.First), m.Poll)
		return appendDemands(appendUpdates(dst, m.Updates), m)
	case *ForwardReply:
		dst = appendUint64(appendBallot(dst, m.B), m.Origin)
		return appendValue(appendUint64(appendUint64(dst, m.Poll), m.First), m.Statuses)
	case *ReadIndex:
		return appendUint64(appendUint64(dst, m.Origin), m.Number)
	case *ReadIndexReply:
		return appendUint64(appendUint64(appendUint64(dst, m.Origin), m.Number), uint64(m.Commit))
	case *Query:
		return appendQueryItems(appendUint64(dst, m.Origin), m.Items)
	case *QueryReply:
		return appendQueryItems(appendUint64(dst, m.Origin), m.Items)
	default:
		panic("core: not a forwarding message")
	}
}

func decodeForwarding(d *decoder, kind MessageKind) Message {
	switch kind {
	case KindForward:
		m := &Forward{B: d.ballot(), Origin: d.U64(), Floor: d.U64(), First: d.U64(), Poll: d.U64()}
		for range d.count(MaxForwarded, 4) {
			m.Updates = append(m.Updates, d.bounded(MaxValueBytes))
		}
		m.Demands = d.demands(len(m.Updates))
		return m
	case KindForwardReply:
		return &ForwardReply{B: d.ballot(), Origin: d.U64(), Poll: d.U64(), First: d.U64(), Statuses: d.bounded(MaxForwarded)}
	case KindReadIndex:
		return &ReadIndex{Origin: d.U64(), Number: d.U64()}
	case KindReadIndexReply:
		return &ReadIndexReply{Origin: d.U64(), Number: d.U64(), Commit: d.instance()}
	case KindQuery:
		return &Query{Origin: d.U64(), Items: d.queryItems()}
	default:
		return &QueryReply{Origin: d.U64(), Items: d.queryItems()}
	}
}

// Demand returns the Demand of Updates[k].
func (m *Forward) Demand(k int) Demand {
	if k < len(m.Demands) {
		return m.Demands[k]
	}
	return Demand{}
}

func appendDemands(dst []byte, m *Forward) []byte {
	for k := range m.Updates {
		demand := m.Demand(k)
		dst = binary.LittleEndian.AppendUint32(dst, uint32(len(demand.Client)))
		dst = appendUint64(append(dst, demand.Client...), demand.Conn)
		dst = binary.LittleEndian.AppendUint32(dst, demand.Cost)
		dst = binary.LittleEndian.AppendUint32(dst, demand.Work)
	}
	return dst
}

func (d *decoder) demands(count int) (demands []Demand) {
	client := ""
	for range count {
		// Consecutive updates usually have the same client, and then share its name.
		if name := d.bounded(MaxClientBytes); string(name) != client {
			client = string(name)
		}
		demands = append(demands, Demand{Client: client, Conn: d.U64(), Cost: d.U32(), Work: d.U32()})
	}
	return demands
}

func appendQueryItems(dst []byte, items []QueryItem) []byte {
	dst = binary.LittleEndian.AppendUint32(dst, uint32(len(items)))
	for _, item := range items {
		dst = appendValue(appendUint64(dst, item.Number), item.Bytes)
	}
	return dst
}

func (d *decoder) queryItems() (items []QueryItem) {
	for range d.count(MaxQueries, 12) {
		items = append(items, QueryItem{Number: d.U64(), Bytes: d.bounded(MaxQueryBytes)})
	}
	return items
}

// count reads the u32 length of a list whose elements take at least elementBytes each. The decoder
// fails, and count returns 0, if the length exceeds limit or the remaining input.
func (d *decoder) count(limit uint32, elementBytes int) int {
	n := d.U32()
	if n > limit || int(n)*elementBytes > len(d.Rest) {
		d.Failed = true
		return 0
	}
	return int(n)
}
