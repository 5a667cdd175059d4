package oracle

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
)

// Describe formats a message as a single line for traces and failure reports.
func Describe(msg core.Message) string {
	switch m := msg.(type) {
	case *core.Probe:
		return "Probe"
	case *core.Identity:
		return describeIdentity(m)
	case *core.PreVote:
		return fmt.Sprintf("PreVote b=%v from=%d", m.B, m.From)
	case *core.PreVoteGranted:
		return fmt.Sprintf("PreVoteGranted b=%v", m.B)
	case *core.Prepare:
		return fmt.Sprintf("Prepare b=%v from=%d", m.B, m.From)
	case *core.Promise:
		return fmt.Sprintf("Promise b=%v from=%d commit=%d entries=%s unknown=%d", m.B, m.From, m.Commit,
			describeEntries(m.Entries), len(m.Unknown))
	case *core.Behind:
		return fmt.Sprintf("Behind b=%v commit=%d", m.B, m.Commit)
	case *core.Nack:
		return fmt.Sprintf("Nack b=%v reason=%s promised=%v commit=%d", m.B, refine.DescribeRefusal(m.Reason), m.Promised, m.Commit)
	case *core.Accept:
		return fmt.Sprintf("Accept b=%v first=%d commit=%d from=%d values=%d", m.B, m.First, m.Commit, m.From, len(m.Values))
	case *core.Accepted:
		return fmt.Sprintf("Accepted b=%v through=%d commit=%d", m.B, m.Through, m.Commit)
	case *core.Chosen:
		return fmt.Sprintf("Chosen b=%v commit=%d", m.B, m.Commit)
	case *core.Heartbeat:
		return fmt.Sprintf("Heartbeat b=%v round=%d period=%v first=%d commit=%d last=%d", m.B, m.Round, m.Period, m.First, m.Commit, m.Last)
	case *core.HeartbeatReply:
		return fmt.Sprintf("HeartbeatReply b=%v round=%d granted=%t promised=%v last=%d commit=%d", m.B, m.Round, m.Granted,
			m.Promised, m.Last, m.Commit)
	case *core.Fetch:
		return fmt.Sprintf("Fetch %d..%d", m.From, m.Through)
	case *core.Entries:
		return fmt.Sprintf("Entries commit=%d %s", m.Commit, describeEntries(m.Entries))
	case *core.Release:
		return fmt.Sprintf("Release b=%v", m.B)
	case *core.TimeoutNow:
		return fmt.Sprintf("TimeoutNow b=%v commit=%d", m.B, m.Commit)
	case *core.SnapshotOffer:
		return fmt.Sprintf("SnapshotOffer instance=%d commit=%d follower=%q", m.Instance, m.Commit, m.Follower)
	case *core.SnapshotFetch:
		return fmt.Sprintf("SnapshotFetch instance=%d begin=%t after=%q number=%d ahead=%d continues=%t", m.Instance, m.Begin, m.After,
			m.Number, m.Ahead, m.Continues)
	case *core.SnapshotChunk:
		return fmt.Sprintf("SnapshotChunk instance=%d gone=%t begin=%t done=%t after=%08x bytes=%d number=%d", m.Instance, m.Gone, m.Begin, m.Done,
			m.After, len(m.Bytes), m.Number)
	case *core.Report:
		return fmt.Sprintf("Report applied=%d void=%d marks=%d", m.Applied, m.VoidID, len(m.Digests))
	case *core.ReportReply:
		return fmt.Sprintf("ReportReply commit=%d", m.Commit)
	case *core.Renew:
		return fmt.Sprintf("Renew b=%v round=%d period=%v commit=%d", m.B, m.Round, m.Period, m.Commit)
	case *core.Renewed:
		return fmt.Sprintf("Renewed b=%v round=%d", m.B, m.Round)
	default:
		return describeForwarding(msg)
	}
}

func describeForwarding(msg core.Message) string {
	switch m := msg.(type) {
	case *core.Forward:
		return fmt.Sprintf("Forward b=%v origin=%x floor=%d first=%d poll=%d updates=%d", m.B, m.Origin, m.Floor, m.First, m.Poll,
			len(m.Updates))
	case *core.ForwardReply:
		return fmt.Sprintf("ForwardReply b=%v origin=%x poll=%d first=%d statuses=%d", m.B, m.Origin, m.Poll, m.First, len(m.Statuses))
	case *core.ReadIndex:
		return fmt.Sprintf("ReadIndex origin=%x number=%d promised=%v", m.Origin, m.Number, m.Promised)
	case *core.Confirm:
		return fmt.Sprintf("Confirm b=%v origin=%x number=%d", m.B, m.Origin, m.Number)
	case *core.Confirmed:
		return fmt.Sprintf("Confirmed b=%v origin=%x number=%d", m.B, m.Origin, m.Number)
	case *core.ReadIndexReply:
		return fmt.Sprintf("ReadIndexReply origin=%x number=%d commit=%d", m.Origin, m.Number, m.Commit)
	case *core.Query:
		return fmt.Sprintf("Query origin=%x items=%d", m.Origin, len(m.Items))
	case *core.Obsolete:
		return fmt.Sprintf("Obsolete successor=%v holdsMore=%v", m.Successor, m.HasExtraUpdates)
	case *core.Loss:
		return fmt.Sprintf("Loss i=%d b=%v", m.Instance, m.Ballot)
	case *core.Removal:
		return fmt.Sprintf("Removal commit=%d misplaced=%v", m.Commit, m.Misplaced)
	case *core.QueryReply:
		return fmt.Sprintf("QueryReply origin=%x items=%d", m.Origin, len(m.Items))
	case *core.SpaceReport, *core.DiscardRequest, *core.IntactQuery, *core.IntactReply, *core.DiscardPermit, *core.LogHold, *core.LogRead:
		return fmt.Sprintf("%s %+v", MessageNames[m.Kind()], m)
	case *core.MemberCall, *core.MemberReply:
		return fmt.Sprintf("%s %+v", MessageNames[m.Kind()], m)
	case *core.LogReadReply:
		return fmt.Sprintf("LogReadReply %+v %s", m.Ticket, describeEntries(m.Entries))
	default:
		panic(fmt.Sprintf("sim: unknown message type %T", msg))
	}
}

func describeIdentity(m *core.Identity) string {
	if m.Blank {
		return fmt.Sprintf("Identity blank voters=%x", m.Voters)
	}
	if m.Genesis == nil {
		return "Identity genesis pending"
	}
	s := fmt.Sprintf("Identity cluster=%v adopted=%v", m.Genesis.Cluster, m.Adopted)
	if m.Acked != (core.Acknowledged{}) {
		s += fmt.Sprintf(" acked=%v through=%d", m.Acked.B, m.Acked.Through)
	}
	return s
}

func describeEntries(entries []core.Entry) string {
	var b strings.Builder
	b.WriteByte('[')
	for i, e := range entries {
		if i > 0 {
			b.WriteByte(' ')
		}
		if i == 8 {
			fmt.Fprintf(&b, "… %d in total", len(entries))
			break
		}
		fmt.Fprintf(&b, "%d@%v", e.Instance, e.Ballot)
	}
	return b.String() + "]"
}

// MessageNames holds the name of each message kind, indexed by core.MessageKind. Unused numbers have no name.
var MessageNames = [...]string{"", "Probe", "Identity", "PreVote", "PreVoteGranted", "Prepare", "Promise", "Behind", "Nack", "Accept",
	"Accepted", "Chosen", "Heartbeat", "HeartbeatReply", "Fetch", "Entries", "Release", "TimeoutNow", "SnapshotOffer",
	"SnapshotFetch", "SnapshotChunk", "Report", "ReportReply", "Renew", "Renewed", "Forward", "ForwardReply",
	"ReadIndex", "ReadIndexReply", "Query", "QueryReply", "Removal", "", "", "Obsolete", "Loss",
	"SpaceReport", "DiscardRequest", "IntactQuery", "IntactReply", "DiscardPermit", "LogHold", "LogRead", "LogReadReply",
	"Confirm", "Confirmed", "MemberCall", "MemberReply"}
