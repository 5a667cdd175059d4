package explore

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/refine"
)

// describeStep returns a description of s that is unique among the steps of one global state.
// Replay matches steps by this text, so changing the wording invalidates saved counterexample
// files.
func (e *Explorer) describeStep(s *step) string {
	who := fmt.Sprintf("n%d", s.seat)
	switch {
	case s.message:
		msg := &e.messages[e.inbox[s.seat][s.index]]
		return fmt.Sprintf("%s takes %s of %s", who, e.describeMessage(msg.env.Msg), sender(&msg.env))
	case s.in == inReplace:
		return fmt.Sprintf("%s proposes that n%d replaces n%d", who, e.bounds.Nodes, e.bounds.Replace-1)
	case s.in == inSync:
		return who + " makes its oldest append durable"
	case s.in < inCrash:
		return who + " " + alarms[s.in-inAlarm].name
	case s.in < inPropose:
		return fmt.Sprintf("%s loses power, keeps %d appends that were not durable, and starts", who, s.in-inCrash)
	case s.in < inHandOver:
		return fmt.Sprintf("%s proposes %s", who, e.describeValue(e.value(clientValue(int(s.in-inPropose)))))
	case s.in < inWaive:
		return who + " is told to hand mastership over"
	default:
		return fmt.Sprintf("%s is told: %s", who, waivers[s.in-inWaive])
	}
}

func sender(env *core.Envelope) string {
	if env.Epoch == 0 {
		return nameOf(int(env.From))
	}
	return fmt.Sprintf("n%d in epoch %d", env.From, env.Epoch)
}

// describeValue returns a human-readable description of the value with index k.
func (e *Explorer) describeValue(k int32) string {
	v := e.values[k]
	if v.IsBatch() {
		if u, err := v.Updates(); err == nil && len(u) == 1 {
			return fmt.Sprintf("%q", u[0])
		}
	}
	if w, err := v.Waiver(); err == nil {
		return fmt.Sprintf("%q", w)
	}
	if _, m, err := v.Members(); err == nil {
		return fmt.Sprintf("the change from %d on", m.Change.From)
	}
	if v.Kind() == core.KindNoop {
		return "a no-op"
	}
	if b, ok := v.Barrier(); ok {
		return fmt.Sprintf("the barrier of %v", b)
	}
	return fmt.Sprintf("an entry of kind %d with the hash %08x", v.Kind(), uint32(v.Hash()))
}

// describeHash describes the value with the given hash, or returns "" if no node has sent or stored it.
func (e *Explorer) describeHash(hash uint64) string {
	for k, v := range e.values {
		if v.Hash() == hash {
			return e.describeValue(int32(k))
		}
	}
	return ""
}

// describeRecords lists the log entries among the records.
func (e *Explorer) describeRecords(records []core.Record) string {
	var entries []core.Entry
	for _, r := range records {
		if r.Kind == core.RecordAccepted {
			entries = append(entries, core.Entry{Instance: r.Instance, Ballot: r.Ballot, Value: r.Bytes})
		}
	}
	return e.entries(entries)
}

func (e *Explorer) list(values []core.Value) string {
	names := make([]string, len(values))
	for k, v := range values {
		names[k] = e.describeValue(e.value(v))
	}
	return strings.Join(names, ", ")
}

func (e *Explorer) entries(entries []core.Entry) string {
	names := make([]string, len(entries))
	for k, x := range entries {
		names[k] = fmt.Sprintf("%d %v %s", x.Instance, x.Ballot, e.describeValue(e.value(x.Value)))
	}
	return strings.Join(names, ", ")
}

// describeMessage formats a message, including every field that can distinguish it from other
// messages.
func (e *Explorer) describeMessage(msg core.Message) string {
	switch m := msg.(type) {
	case *core.PreVote:
		return fmt.Sprintf("PreVote(%v from %d)", m.B, m.From)
	case *core.PreVoteGranted:
		return fmt.Sprintf("PreVoteGranted(%v)", m.B)
	case *core.Prepare:
		return fmt.Sprintf("Prepare(%v from %d)", m.B, m.From)
	case *core.Promise:
		return fmt.Sprintf("Promise(%v from %d, commit %d: %s)", m.B, m.From, m.Commit, e.entries(m.Entries))
	case *core.Behind:
		return fmt.Sprintf("Behind(%v commit %d)", m.B, m.Commit)
	case *core.Nack:
		return fmt.Sprintf("Nack(%v reason %s, promised %v, commit %d)",
			m.B, refine.DescribeRefusal(m.Reason), m.Promised, m.Commit)
	case *core.Accept:
		return fmt.Sprintf("Accept(%v first %d, commit %d, from %d: %s)", m.B, m.First, m.Commit, m.From, e.list(m.Values))
	case *core.Accepted:
		return fmt.Sprintf("Accepted(%v through %d, commit %d)", m.B, m.Through, m.Commit)
	case *core.Chosen:
		return fmt.Sprintf("Chosen(%v commit %d)", m.B, m.Commit)
	case *core.Fetch:
		return fmt.Sprintf("Fetch(%d to %d)", m.From, m.Through)
	case *core.Entries:
		return fmt.Sprintf("Entries(commit %d: %s)", m.Commit, e.entries(m.Entries))
	case *core.Identity:
		return "Identity"
	case *core.Report:
		return fmt.Sprintf("Report(applied %d)", m.Applied)
	case *core.Release:
		return fmt.Sprintf("Release(%v)", m.B)
	case *core.TimeoutNow:
		return fmt.Sprintf("TimeoutNow(%v commit %d)", m.B, m.Commit)
	default: // heartbeats and other messages that need no special formatting
		fields := strings.TrimSuffix(strings.TrimPrefix(fmt.Sprintf("%+v", m), "&{"), "}")
		return strings.TrimPrefix(fmt.Sprintf("%T(%s)", m, fields), "*core.")
	}
}
