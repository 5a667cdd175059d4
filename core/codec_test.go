package core

import (
	"bytes"
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func sampleGenesis() *Genesis {
	return &Genesis{ClusterID: "ricky", Cluster: Incarnation{9}, Alpha: 16, Version: Version, Voters: []Voter{
		{Name: "a", Seat: 0, Member: 1, Incarnation: Incarnation{1}, Datacentre: "x"},
		{Name: "b", Seat: 1, Member: 2},
	}}
}

// samples holds one message of every kind, so that a new kind without a sample
// is noticed.
func samples() []Message {
	b := Ballot{7, 2}
	entries := []Entry{{4, Ballot{6, 1}, BarrierValue(b, 0)}, {5, b, EncodeBatch([][]byte{{}, []byte("xy")})}}
	return []Message{&Probe{}, &Identity{Blank: true, Voters: 5}, &Identity{Genesis: sampleGenesis(), Adopted: 3},
		&PreVote{b, 4}, &PreVoteGranted{b}, &Prepare{b, 4}, &Promise{B: b, From: 4, Commit: 3, Entries: entries,
			Unknown: []Unknown{{9, b}}}, &Behind{b, 8}, &Nack{b, RefusedGrant, b, 3},
		&Accept{B: b, First: 2, Commit: 3, From: 4, Values: []Value{{1}, {2, 3}}}, &Accepted{b, 5, 4}, &Chosen{b, 4},
		&Heartbeat{b, 3, time.Second, 2, 3, 5, []DigestReport{{Digest{3, DigestChain, [16]byte{1}}, 5}}, 0},
		&HeartbeatReply{b, 3, true, b, 5, 4, true, false, true, []Digest{{3, DigestContent, [16]byte{2}}}, false, 0}, &Fetch{3, 9},
		&Entries{Commit: 9, Entries: entries}, &Release{b}, &TimeoutNow{b, 7},
		&SnapshotOffer{Instance: 8, Commit: 9, Follower: "n1"},
		&SnapshotFetch{Instance: 8, After: []byte("key"), Number: 3, Ahead: 2, Continues: true},
		&SnapshotChunk{Instance: 8, Done: true, After: 10, Manifest: []byte("m"), Bytes: []byte("entries"), Number: 3},
		&Report{7, 2, true, true, "address", []Digest{{3, DigestContent, [16]byte{2}}}}, &ReportReply{Commit: 9, Digests: []Digest{{3, DigestChain, [16]byte{1}}}},
		&Renew{b, 3, time.Second, 4}, &Renewed{b, 3}, &Removal{Commit: 9},
		&Obsolete{Incarnation{7}, true}, &Loss{7, b},
		&Forward{B: b, Origin: 1, Floor: 2, First: 3, Updates: [][]byte{[]byte("x"), []byte("yz")},
			Demands: []Demand{{Client: "user a", Conn: 5, Cost: 6, Work: 7}, {}}},
		&Forward{B: b, Origin: 1, Floor: 2, First: 3, Poll: 4},
		&ForwardReply{B: b, Origin: 1, Poll: 2, First: 3, Statuses: []byte{4, 5}},
		&SpaceReport{1}, &DiscardRequest{Ticket{1, 2}, 3}, &IntactQuery{Ticket{1, 2}, 3}, &IntactReply{Ticket{1, 2}}, &DiscardPermit{Ticket{1, 2}, 3, 4, 5},
		&LogHold{1}, &LogRead{Ticket{1, 2}, 3, 4, 5}, &LogReadReply{Ticket{1, 2}, entries},
		&MemberCall{Base: 5, Request: MemberRequest{Op: MemberOpReserve, Call: 6, MaxLearners: 1,
			Node: Member{EtcdID: 7, Address: "at d", WantsVote: true}}},
		&MemberReply{Call: 6, Reason: ReasonRefused, Obstacle: ObstacleTooLarge},
		&Confirm{b1, 2, 3}, &Confirmed{b1, 2, 3}, &ReadIndex{Origin: 1, Number: 2}, &ReadIndexReply{1, 2, 3},
		&Query{Origin: 1, Items: []QueryItem{{2, []byte("query")}, {3, []byte("q")}}},
		&QueryReply{1, []QueryItem{{2, []byte("result")}}}}
}

// enveloped wraps msg in an envelope in which all fields that its kind can carry are set.
func enveloped(msg Message) Envelope {
	env := Envelope{From: 1, To: 2, Cluster: Incarnation{1}, FromInc: Incarnation{2}, ToInc: Incarnation{3}, Msg: msg,
		Version: OldestPeerVersion, Branch: Branch{Commit: 9, Sum: 8, Lineage: Lineage("").with(2, 3).with(4, 5).newest(1)}}
	if msg.Kind().carriesClock() {
		env.Clock = 7
	}
	return env
}

func TestEnvelope_TheFieldsOfVersion9RoundTrip(t *testing.T) {
	member := Member{Joined: Incarnation{4}, Former: "at c"}
	for _, msg := range []Message{
		&Removal{Commit: 9, Misplaced: true},
		&MemberCall{Request: MemberRequest{Node: member}, Ballot: Ballot{3, 2}, Inherited: true},
		&MemberReply{Ballot: Ballot{3, 2}},
		&ReportReply{Period: time.Second},
		&Identity{Forming: true, Outlives: Incarnation{6}},
		&Report{},
	} {
		env := enveloped(msg)
		env.Version = placesSince
		env.Holds = true
		env.HeldID = 5
		env.Window = Window{Len: 6, Sum: 7}
		env.QuietFrom = 6
		if msg.Kind() == KindReport {
			env.Imported = 7
		}
		decoded, err := DecodeEnvelope(AppendEnvelope(nil, &env))
		require.NoError(t, err)
		require.Equal(t, env, decoded)
	}
}

func TestEnvelope_EveryKindRoundTrips(t *testing.T) {
	seen := map[MessageKind]bool{}
	for _, msg := range samples() {
		env := enveloped(msg)
		enc := AppendEnvelope(nil, &env)
		got, err := DecodeEnvelope(enc)
		require.NoError(t, err)
		require.Equal(t, env, got)
		seen[msg.Kind()] = true
		for cut := range enc {
			_, err := DecodeEnvelope(enc[:cut])
			require.ErrorIs(t, err, ErrEnvelope, "%T cut at %d", msg, cut)
		}
		_, err = DecodeEnvelope(append(enc, 0))
		require.ErrorIs(t, err, ErrEnvelope)
	}
	for k := KindProbe; k < kindEnd; k++ {
		unused := KindRemoval < k && k < KindObsolete
		require.Equal(t, !unused, seen[k], "sample of kind %d", k)
	}
	require.EqualValues(t, 34, KindObsolete, "the unused kinds keep their numbers")
}

func TestEnvelope_TheTrailerRoundTripsInEveryVersion(t *testing.T) {
	demand := Demand{Work: 1, VariableSteps: 2, Remaining: 3, Waited: 4}
	for _, env := range []Envelope{
		{Msg: &Renew{}, Applied: 5},
		{Msg: &ReportReply{}, Applied: 5},
		{Msg: &HeartbeatReply{UnverifiedCopy: true}, Lag: 5},
		{Msg: &SnapshotChunk{Unverified: true}},
		{Msg: &Query{Promised: b1}},
		{Msg: &Forward{Updates: [][]byte{{1}}, Demands: []Demand{demand}}},
	} {
		for env.Version = OldestPeerVersion; env.Version <= Version; env.Version++ {
			got, err := DecodeEnvelope(AppendEnvelope(nil, &env))
			require.NoError(t, err)
			require.Equal(t, env, got)
		}
	}
}

// A Probe has the same fields in versions 7 and 8, so only the check of the version can reject it.
func TestEnvelope_AVersionBeforeThePreviousReleaseIsRejected(t *testing.T) {
	encoded := AppendEnvelope(nil, &Envelope{Version: OldestPeerVersion, Msg: &Probe{}})
	encoded[0]--
	_, err := DecodeEnvelope(encoded)
	require.ErrorIs(t, err, ErrEnvelope)
}

func TestEnvelope_ForwardingMessagesAreBounded(t *testing.T) {
	for _, excess := range []int{0, 1} {
		for k, msg := range []Message{
			&Forward{Updates: make([][]byte, MaxForwarded+excess)},
			&ForwardReply{Statuses: make([]byte, MaxForwarded+excess)},
			&Query{Items: make([]QueryItem, MaxQueries+excess)},
			&QueryReply{Items: []QueryItem{{Bytes: make([]byte, MaxQueryBytes+excess)}}},
		} {
			env := enveloped(msg)
			_, err := DecodeEnvelope(AppendEnvelope(nil, &env))
			require.Equal(t, excess == 0, err == nil, "message %d with an excess of %d: %v", k, excess, err)
		}
	}
}

func TestValue_BatchesRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		updates := rapid.SliceOf(rapid.SliceOf(rapid.Byte())).Draw(t, "updates")
		got, err := EncodeBatch(updates).Updates()
		require.NoError(t, err)
		require.Len(t, got, len(updates))
		for k := range updates {
			require.True(t, bytes.Equal(updates[k], got[k]))
		}
	})
}

func FuzzEnvelope(f *testing.F) {
	for _, msg := range samples() {
		env := enveloped(msg)
		f.Add(AppendEnvelope(nil, &env))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		env, err := DecodeEnvelope(b)
		if err != nil {
			return
		}
		again, err := DecodeEnvelope(AppendEnvelope(nil, &env))
		require.NoError(t, err)
		require.Equal(t, env, again)
	})
}

func FuzzValue(f *testing.F) {
	f.Add([]byte(EncodeBatch([][]byte{[]byte("a")})))
	f.Add([]byte(BarrierValue(Ballot{1, 2}, 0)))
	f.Add([]byte(BarrierValue(Ballot{1, 2}, 7)))
	f.Add([]byte(ForwardedValue(Ballot{1, 2}, 0, []ForwardedRun{{Origin: 3, First: 4, Index: 1, Count: 1}}, [][]byte{[]byte("a"), {}})))
	f.Fuzz(func(t *testing.T, b []byte) {
		updates, err := Value(b).Updates()
		runs := Value(b).Runs()
		if ballot, ok := Value(b).ProposedIn(); ok && err == nil {
			require.Equal(t, b, []byte(ForwardedValue(ballot, WallTime(binary.LittleEndian.Uint64(b[1:])), runs, updates)))
		}
		if err == nil && b[0] == KindBatch {
			require.Equal(t, b, []byte(EncodeBatch(updates)))
		}
	})
}
