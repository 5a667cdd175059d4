// Package refine checks that the implementation refines the specification of the protocol.
//
// A [Run] translates each core.Event into actions of package proved, which is generated from the
// TLA+ module that "make prove" proves. Each action must be enabled, and the resulting state must
// match the state that the node reports. The simulator does this for every step of every run (the
// spec-step check), and the explorer does it for every transition. This package only chooses the
// arguments of the actions. The guards and the effects come from the proved text.
//
// # Reading order
//
//	refine.go      the state of the specification in one run
//	step.go        checking one event
//	disk.go        writes, and the moment at which they become durable
//	catchup.go     catching up with committed instances
//	repair.go      the repair of a corrupt log
//	lease.go       clocks and grants
//	members.go     the voters of each epoch, and the identities of their disks
//	invariants.go  evaluating the invariants
//	disaster.go    the faults that the proof does not cover
//	describe.go    the descriptions of events in failure reports
package refine

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/model/proved"
)

// Config describes the cluster of a [Run].
type Config struct {
	// Seats is the number of machines.
	Seats int
	// Timeless is set for a host without clocks, where any grant may expire at any step.
	Timeless bool
	// Drifting is set for a host whose clocks violate the bound on their drift. The run then starts with the
	// action Jump, after which the specification promises nothing about leases.
	Drifting bool
	// Waived, if not nil, is called for each violation that the Run accepts because of a fault.
	Waived func(Waiver)
	// DescribeValue, if not nil, describes the value with the given hash, or returns "" if it is unknown.
	DescribeValue func(hash uint64) string
}

// Run is the state of the specification after the steps of one run. It is not safe for concurrent use.
//
// The methods that check a step return "" if the specification allows it. Otherwise they return a
// message with the violated rule and its values, and the Run must not be used further. The first line of the
// message is a summary.
type Run struct {
	spec     proved.State
	timeless bool
	waived   func(Waiver)
	seats    []seat
	taken    [len(proved.ActionNames)]bool

	describeValue func(hash uint64) string

	delta proved.Inst
	// configurations lists the initial voters and the chosen changes. It is never empty. Copies of a Run share the slice.
	configurations []configuration
	lastNode       proved.Node
	periods        proved.Map[proved.Time] // by ballot
	// requests holds the end of the requested lease, by ballot and heartbeat round.
	requests proved.Map[proved.Map[proved.Time]]

	// unknownEntries is set once the logs may contain entries of which the specification has no record.
	unknownEntries bool

	// inherited is the commit index with which a recovered cluster has started.
	inherited proved.Inst
	// forgetful is set once a voter has continued with less state than it had synced.
	forgetful bool
}

// seat is the state of one machine that the specification does not record.
type seat struct {
	// node is the node of the specification that stands for the machine's current disk.
	node proved.Node
	// disk is the identity of that disk, or zero if no process has reported it yet.
	disk core.Incarnation
	// spare is a node that the seat has used and may use again, or nobody.
	spare proved.Node
	// replaced is set from the replacement of the disk until the next start.
	replaced bool
	// mayForget is set if the disk counts as a new node because it is an older copy, or has lost synced state.
	mayForget bool
	// lostCommit is the highest commit index that the node had before it recovered less from a damaged disk.
	// That index may still be on the disk, and is recovered again once the entries below it are repaired.
	lostCommit proved.Inst
	// highestCommit is the highest commit index that the machine has had with any of its disks.
	highestCommit proved.Inst
	// offset converts the clock of the current process to the node's clock, which never runs backwards.
	offset proved.Time
	// proposed is the instance of the latest proposal of the process.
	proposed proved.Inst
	// period is the lease period that the node must store.
	period  proved.Time
	synced  core.Position
	pending []write
	// unsent lists the ballots with grants that must wait for a sync.
	unsent []proved.Ballot
}

// NewRun returns a Run in the initial state. It has no voters until [Run.Bootstrap] is called.
func NewRun(c Config) *Run {
	r := &Run{timeless: c.Timeless, waived: c.Waived, seats: make([]seat, c.Seats), configurations: make([]configuration, 1)}
	r.describeValue = c.DescribeValue
	r.spec = *proved.Init((*constants)(r))
	if c.Drifting {
		attempt(r, proved.Jump{})
	}
	for k := range r.seats {
		r.seats[k].node = r.newNode()
	}
	return r
}

// Clone returns an independent copy of r.
func (r *Run) Clone() *Run {
	to := &Run{}
	r.CopyTo(to)
	return to
}

// CopyTo overwrites its argument with an independent copy of r, and reuses the argument's memory.
func (r *Run) CopyTo(to *Run) {
	seats := slices.Grow(to.seats[:0], len(r.seats))[:len(r.seats)]
	for k := range seats {
		old := seats[k]
		seats[k] = r.seats[k]
		seats[k].pending = append(old.pending[:0], r.seats[k].pending...)
		seats[k].unsent = append(old.unsent[:0], r.seats[k].unsent...)
	}
	*to = *r
	to.seats = seats
	to.periods = r.periods.Clone()
	to.requests = r.requests.Clone()
	r.spec.CopyTo(&to.spec)
	to.spec.Constants = (*constants)(to)
}

// Holds reports whether the seat has committed instance i, or has accepted it in at least ballot b.
func (r *Run) Holds(at core.Seat, i core.Instance, b core.Ballot) bool {
	n := r.seats[at].node
	return proved.Inst(i) <= r.spec.Commit.At(n) || r.spec.Accepted.At(n).At(proved.Inst(i)) >= ballot(b)
}

// take executes the action, or returns the violation of the first of its guards that is false.
func take[A proved.Action](r *Run, a A) *violation {
	violated := check(r, a)
	if violated == nil {
		apply(r, a)
	}
	return violated
}

// takeWithQuorum is like take for an action of node n whose quorum q this package has selected. If q is too
// small, the violation includes the reason why another voter does not count.
func takeWithQuorum[A proved.Action](r *Run, n proved.Node, q proved.NodeSet, action func(proved.NodeSet) A) *violation {
	violated := take(r, action(q))
	if violated == nil || r.configurationOf(n).isMajority(q) {
		return violated
	}
	if all := check(r, action(proved.NodeSetOf(r.configurationOf(n).voters...))); all != nil && all.rule != violated.rule {
		violated.excluded = all
	}
	return violated
}

// check is like take, but does not execute the action. It collects the values of a false guard at once,
// because the caller may change the state before it reports the violation.
func check[A proved.Action](r *Run, a A) *violation {
	rule := a.Check(&r.spec)
	if rule == nil {
		return nil
	}
	violated := &violation{rule: rule, values: proved.Explanation{Format: r.format}}
	a.Explain(&r.spec, rule, &violated.values)
	return violated
}

// attempt executes an action that need not be enabled, and reports whether it was.
func attempt[A proved.Action](r *Run, a A) bool {
	enabled := a.Check(&r.spec) == nil
	if enabled {
		apply(r, a)
	}
	return enabled
}

func apply[A proved.Action](r *Run, a A) {
	a.Apply(&r.spec)
	r.taken[a.Index()] = true
}

// Took reports whether the run has executed the action with the given index in proved.ActionNames.
func (r *Run) Took(action int) bool { return r.taken[action] }

// A ballot of the specification consists of the round and, in this many low bits, the member ID.
const memberBits = 16

func ballot(b core.Ballot) proved.Ballot {
	return proved.Ballot(b.Round<<memberBits | uint64(b.Member))
}

func coreBallot(b proved.Ballot) core.Ballot {
	return core.Ballot{Round: uint64(b >> memberBits), Member: core.MemberID(b & (1<<memberBits - 1))}
}

// value converts the hash of a value to a number other than 0, which means that there is no value.
func value(hash uint64) proved.Value { return proved.Value(max(hash, 1)) }
