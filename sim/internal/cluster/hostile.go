package cluster

import (
	"math"
	"reflect"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates a hostile former member. It knows the state of its victim, and forges every field
// of a message except the sender's name, which a certificate proves. The messages bypass the network,
// because the victim must have a master at the moment at which it handles them.

// forgeriesPerAttack is the number of consecutive messages, which lets one of them prepare for another.
const forgeriesPerAttack = 8

// maybeReceiveForgeries may deliver forged messages from a member that the node must ignore.
func (n *Node) maybeReceiveForgeries() {
	w := n.W
	if w.Healed {
		return
	}
	id := choice.Identity{A: n.Id(), N: n.iterations}
	c := w.Choose(id, choice.DecideHostile, choice.Odds{PPM: w.Opts.Rates[config.FaultHostile], Outcomes: 9999})
	if c == 0 {
		return
	}
	// Every message also runs the expired timers. An empty one does so first, so that their effects are
	// not attributed to a forgery.
	now := n.ClockFn()
	n.Replica.Deliver(now, core.Envelope{})
	status := n.Replica.Status(now)
	senders := slices.DeleteFunc(w.Except(n), func(from *Node) bool { return !mustIgnore(&status, from.Name()) })
	if len(senders) == 0 || n.Ledger.Genesis == nil {
		return
	}
	random := choice.NamedStream(uint64(c), "hostile")
	f := forger{random: random, from: choice.Pick(random, senders...), to: n, status: &status}
	w.Line(trace.Fault, n.Id(), "the removed n%d forges the next %d messages", f.from.Seat, forgeriesPerAttack)
	for range forgeriesPerAttack {
		env := f.envelope()
		w.Counts[config.FaultHostile]++
		w.TraceMessage(n.Id(), "recv", &env)
		n.Replica.Deliver(now, env)
		w.Checks.Forged(n, &env, &status)
	}
}

// mustIgnore reports whether a node has committed the removal of the named member, and is the master or
// follows another one.
func mustIgnore(s *replica.Status, name string) bool {
	return s.Members.WasRemoved(name) && (s.Role == core.RoleMaster || s.Master != "" && s.Master != name)
}

// messageTypes has one message of each kind.
var messageTypes = []core.Message{
	&core.Probe{}, &core.Identity{}, &core.PreVote{}, &core.PreVoteGranted{}, &core.Prepare{}, &core.Promise{},
	&core.Behind{}, &core.Nack{}, &core.Accept{}, &core.Accepted{}, &core.Chosen{}, &core.Heartbeat{},
	&core.HeartbeatReply{}, &core.Fetch{}, &core.Entries{}, &core.Release{}, &core.TimeoutNow{},
	&core.SnapshotOffer{}, &core.SnapshotFetch{}, &core.SnapshotChunk{}, &core.Report{}, &core.ReportReply{},
	&core.Renew{}, &core.Renewed{}, &core.Forward{}, &core.ForwardReply{}, &core.ReadIndex{},
	&core.ReadIndexReply{}, &core.Query{}, &core.QueryReply{}, &core.Removal{},
	&core.Obsolete{}, &core.Loss{}, &core.SpaceReport{}, &core.DiscardRequest{},
	&core.IntactQuery{}, &core.IntactReply{}, &core.DiscardPermit{}, &core.LogHold{}, &core.LogRead{},
	&core.LogReadReply{}, &core.Confirm{}, &core.Confirmed{}, &core.MemberCall{}, &core.MemberReply{},
}

// forger generates messages. It prefers values that are close to the recipient's state, because uniformly
// random ones would fail the first comparison.
type forger struct {
	random   *choice.Stream
	from, to *Node
	status   *replica.Status // of the recipient
}

// envelope returns a message of a random kind that the decoder accepts.
func (f *forger) envelope() core.Envelope {
	kind := reflect.TypeOf(choice.Pick(f.random, messageTypes...)).Elem()
	for {
		var env core.Envelope
		f.fill(reflect.ValueOf(&env).Elem())
		msg := reflect.New(kind)
		f.fill(msg.Elem())
		env.Msg = msg.Interface().(core.Message)
		env.From = f.from.Seat
		env.To = f.to.Seat
		env.Version = choice.Pick(f.random, core.OldestPeerVersion, f.to.MaxVersion)
		if f.random.Below(4) != 0 {
			env.Cluster = f.status.Cluster
			env.FromInc = f.from.Ledger.Incarnation
			env.ToInc = f.status.Incarnation
		}
		if f.random.Below(2) == 0 {
			env.Branch = core.Branch{} // conflicts with no log
		}
		if decoded, err := core.DecodeEnvelope(core.AppendEnvelope(nil, &env)); err == nil {
			return decoded
		}
	}
}

// fill sets v to a random value. It uses reflection so that new fields of a message are forged too.
func (f *forger) fill(v reflect.Value) {
	switch plausible := f.plausible(v.Interface()); {
	case plausible != nil:
		v.Set(reflect.ValueOf(plausible))
	case v.CanUint():
		v.SetUint(choice.Pick(f.random, 0, 1, 2, 3, f.random.Next(), math.MaxUint64))
	case v.CanInt():
		v.SetInt(choice.Pick(f.random, 0, -1, int64(f.to.ClockFn()), math.MaxInt64))
	case v.Kind() == reflect.Bool:
		v.SetBool(f.random.Below(2) == 0)
	case v.Kind() == reflect.Struct:
		for k := range v.NumField() {
			f.fill(v.Field(k))
		}
	case v.Kind() == reflect.Slice:
		length := f.random.Below(3)
		v.Set(reflect.MakeSlice(v.Type(), length, length))
		fallthrough
	case v.Kind() == reflect.Array:
		for k := range v.Len() {
			f.fill(v.Index(k))
		}
	}
}

// plausible returns a value that has the type of like and a meaning for the recipient, or nil if the type
// has no such values.
func (f *forger) plausible(like any) any {
	s := f.status
	voter := choice.Pick(f.random, s.Members.Voters...)
	switch like.(type) {
	case core.Instance:
		return choice.Pick(f.random, 0, s.Members.Epoch, s.Commit, s.Commit+1, s.Last+1, s.Last+1000, math.MaxUint64)
	case core.Ballot:
		round := s.Promised.Round + choice.Pick[uint64](f.random, 0, 1, 1000, 2*core.MaxLeap)
		return core.Ballot{Round: round, Member: core.MemberID(f.random.Below(int(s.Members.LastID) + 1))}
	case core.Incarnation:
		return choice.Pick(f.random, core.Incarnation{}, core.Incarnation{66}, s.Cluster, s.Incarnation, voter.Incarnation)
	case core.Value:
		return choice.Pick(f.random, core.EncodeBatch([][]byte{[]byte("forged")}), core.BarrierValue(s.Promised, 66))
	case core.Lineage:
		return choice.Pick(f.random, "", s.Protocol.Setting.Lineage)
	case *core.Genesis:
		successor := *f.to.Ledger.Genesis
		successor.Cluster = core.Incarnation{66}
		successor.Start = s.Commit
		successor.Ancestors = []core.Ancestor{{Cluster: s.Cluster, Through: s.Commit, Certain: s.Commit}}
		return choice.Pick(f.random, nil, f.to.Ledger.Genesis, &successor)
	case time.Duration:
		return choice.Pick(f.random, 0, f.to.Period(), math.MaxInt64)
	case string:
		return choice.Pick(f.random, "", voter.Name, f.from.Name())
	default:
		return nil
	}
}
