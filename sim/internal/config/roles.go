package config

import (
	"cmp"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// This file derives the role, location and configuration of each node from the options.

// Trim removes nonexistent nodes from Witnesses, Learners, Preferred and Masters.
func (o *Options) Trim() {
	all := core.SeatSet(1)<<o.Nodes - 1
	for _, set := range []*core.SeatSet{&o.Witnesses, &o.Learners, &o.Preferred, &o.Masters} {
		*set &= all
	}
}

// Voters returns the initial voters, which bootstrap the cluster.
func (o *Options) Voters() (set core.SeatSet) {
	for s := range core.Seat(o.Nodes) {
		if !o.Learners.Has(s) {
			set = set.With(s)
		}
	}
	return set
}

// Datacentre returns the name of a node's datacentre, or "" if datacentres are disabled.
func (o *Options) Datacentre(s core.Seat) string {
	if o.Datacentres == 0 {
		return ""
	}
	return "dc" + string('0'+rune(int(s)%o.Datacentres))
}

// Address returns the address of a node that has moved to a new machine the given number of times.
// It returns "" if addresses are disabled.
func (o *Options) Address(s core.Seat, moves int) string {
	if !o.Addresses {
		return ""
	}
	return fmt.Sprintf("10.0.%d.%d", moves, s)
}

// MachineAt is the inverse of [Options.Address]. It returns core.NoSeat for any other address.
func MachineAt(address string) (s core.Seat, moves int) {
	if _, err := fmt.Sscanf(address, "10.0.%d.%d", &moves, &s); err != nil {
		return core.NoSeat, 0
	}
	return s, moves
}

// sameDelay is the value of Far and FarBack that gives messages between sites the same delay as
// messages within a site.
const sameDelay = "same"

var farDelayNames = append([]string{sameDelay}, choice.MessageDelayNames...)

// Site returns the index of the network site that contains a node.
func (o *Options) Site(s core.Seat) int { return int(s) % max(o.Sites, 1) }

// DelayBetween returns the name of the delay distribution for messages from one node to another.
func (o *Options) DelayBetween(from, to core.Seat) string {
	switch a, b := o.Site(from), o.Site(to); {
	case a < b && o.Far != sameDelay:
		return o.Far
	case a > b && o.FarBack != sameDelay:
		return o.FarBack
	}
	return o.Delay
}

// ApplyRoles sets the fields of c that describe the cluster: its nodes, the quorum rule, the
// eligible and preferred masters, the pipeline window, and the delay of membership changes.
func (o *Options) ApplyRoles(c *core.Config) {
	c.Seats = make([]core.SeatConfig, o.Nodes)
	for s := range core.Seat(o.Nodes) {
		c.Seats[s] = core.SeatConfig{Name: NodeName(s), Datacentre: o.Datacentre(s), Learner: o.Learners.Has(s), Witness: o.Witnesses.Has(s), Address: o.Address(s, 0)}
	}
	if o.Rule == core.RuleLocality.String() {
		c.Rule = core.RuleLocality
	}
	c.Masters = o.Masters
	c.Preferred = o.Preferred
	c.StableFor = o.Tenths(o.StableFor)
	c.Alpha = uint32(cmp.Or(o.Alpha, core.DefaultAlpha))
	c.Delta = uint32(o.Delta)
}

// PeriodOf returns the lease period that node s is initially configured with.
func (o *Options) PeriodOf(s core.Seat) time.Duration {
	if !o.UnevenLeases {
		return o.Lease
	}
	return o.Lease * []time.Duration{2, 1, 4}[int(s)%3] / 2
}

// LongPeriod returns the lease period to which the lease-period fault moves a node. Its ratio to
// the shortest period is about that of core.DefaultLease to core.FastLease.
func (o *Options) LongPeriod() time.Duration {
	shortest := min(o.PeriodOf(0), o.PeriodOf(1))
	return min(13*shortest, core.MaxLease)
}

// Validate returns an error if package core would reject the configuration of any node, or if an option lacks
// another that it requires. Options that are individually valid can still conflict with each other.
func (o Options) Validate() error {
	for _, r := range o.requirements() {
		if r.violated {
			return fmt.Errorf("sim: incompatible options: %s", r.rule)
		}
	}
	o.Trim()
	for s := range core.Seat(o.Nodes) {
		c := core.Config{Self: s, Incarnation: core.Incarnation{1}, LeasePeriod: o.PeriodOf(s)}
		o.ApplyRoles(&c)
		if err := c.Validate(); err != nil {
			return fmt.Errorf("sim: incompatible options: %w", err)
		}
	}
	return nil
}

// A requirement is a documented rule about a combination of options.
type requirement struct {
	rule     string
	violated bool
}

func (o *Options) requirements() []requirement {
	disasters := o.Rates[FaultRollbackMost]+o.Rates[FaultLoseMost] > 0
	return []requirement{
		{"archive requires wall-clocks=true", o.Archive > 0 && !o.WallClocks},
		{"archive requires astray=0", o.Archive > 0 && o.Diverge > 0},
		{"clock-jump requires wall-clocks=true", o.Rates[FaultClockJump] > 0 && !o.WallClocks},
		{"revision-keys requires revisions", o.MVCCKeys > 0 && o.MVCCClients == 0},
		{"etcd-flags requires member-calls=true", o.EtcdFlags && !o.MemberCalls},
		{"etcd-flags requires rollback-most=0 and lose-most=0", o.EtcdFlags && disasters},
		{"member-calls requires addresses=true", o.MemberCalls && !o.Addresses},
		{"member-calls requires rule=majority and witnesses=none", o.MemberCalls && !o.fitsMemberCalls()},
		{"move requires member-calls=true", o.Rates[FaultMove] > 0 && !o.MemberCalls},
		{"refusal requires member-calls=true", o.Rates[FaultRefusal] > 0 && !o.MemberCalls},
		{"stranger requires etcd-flags=true", o.Rates[FaultStranger] > 0 && !o.EtcdFlags},
		{"dest-damage requires rollback-most=0 and lose-most=0", o.Rates[FaultDestinationDamage] > 0 && disasters},
	}
}

// dropDependent turns off the options whose requirements are not met.
func (o *Options) dropDependent() {
	if !o.WallClocks {
		o.Archive = 0
		o.Rates[FaultClockJump] = 0
	}
	if o.Archive > 0 {
		o.Diverge = 0
	}
	if o.MVCCClients == 0 {
		o.MVCCKeys = 0
	}
	if o.Archive == 0 || o.Rates[FaultRollbackMost]+o.Rates[FaultLoseMost] > 0 {
		o.Rates[FaultDestinationDamage] = 0
	}
	if !o.Addresses || !o.fitsMemberCalls() {
		o.MemberCalls = false
	}
	if !o.MemberCalls {
		o.Rates[FaultMove] = 0
		o.Rates[FaultRefusal] = 0
	}
	if !o.MemberCalls || o.Rates[FaultRollbackMost]+o.Rates[FaultLoseMost] > 0 {
		o.EtcdFlags = false
	}
	if !o.EtcdFlags {
		o.Rates[FaultStranger] = 0
	}
}

// With returns o with the given changes applied, as by [ParseOptions], and validates the result. The
// options of o that depend on a changed one are turned off. If the result is still invalid, With resets the roles,
// datacentres, quorum rule and uneven leases in o, and then applies the changes again.
func (o Options) With(changes string) (Options, error) {
	changed, err := o.overridden(changes)
	if err != nil || changed.Validate() == nil {
		return changed, err
	}
	o.Witnesses = 0
	o.Learners = 0
	o.Preferred = 0
	o.Masters = 0
	o.Datacentres = 2
	o.Rule = core.RuleMajority.String()
	o.UnevenLeases = false
	if changed, err = o.overridden(changes); err == nil {
		err = changed.Validate()
	}
	return changed, err
}

// overridden applies the changes, and turns off the other options that conflict with them.
func (o Options) overridden(changes string) (Options, error) {
	changed, err := ParseOptions(o, changes)
	if err != nil {
		return changed, err
	}
	changed.dropDependent()
	return ParseOptions(changed, changes)
}

// ApplyStorage sets the fields of c that control the log, checkpoints, snapshots and queue limits.
func (o *Options) ApplyStorage(c *replica.Config) {
	c.TLogMaxEntries = o.MaxEntries
	c.LogCacheBytes = int64(o.Cache)
	c.TLogMaxSize = int64(o.Segment)
	c.Retention = tlog.Retention{Entries: uint64(o.Retain), Bytes: int64(o.RetainBytes)}
	c.Compress = o.Compress
	c.Reserve = int64(o.Reserve)
	c.BatchBytes = o.Batch
	// With the default segment size, preallocation would write a very large file.
	if o.Segment > 0 {
		c.Preallocate = int64(o.Preallocate)
	}
	c.CheckpointPeriod = o.Tenths(o.Period)
	c.ChunkBytes = o.Chunk
	c.Core.FlightBytes = o.Flight
	c.Core.LeaseReads = o.LeaseReads
	c.Core.DiskTimeout = o.ConfiguredDiskTimeout()
	// A large store needs larger chunks. Otherwise a snapshot transfer would exceed the deadline of
	// the liveness check.
	if o.Chunk > 0 && o.Bulk > 100 {
		c.ChunkBytes = 10 * max(o.Chunk, 2000)
	}
	if o.MaxPending > 0 {
		c.Limits = replica.Limits{Updates: o.MaxPending, Reads: o.MaxPending, Bytes: maxPendingBytes, Log: 10 * maxPendingBytes,
			Window: maxPendingBytes / 8}
	}
	c.ScrubPeriod = o.Tenths(o.Scrub)
	c.FeedHold = o.Tenths(o.Hold)
}

// maxPendingBytes is the limit on queued bytes when Options.MaxPending is set. It is enough for the
// largest update that clients send and a few small updates.
const maxPendingBytes = 24_000

// Eligible returns the subset of voters that may become master.
func (o *Options) Eligible(voters core.SeatSet) core.SeatSet {
	set := voters &^ o.Witnesses
	if o.Masters != 0 {
		set &= o.Masters
	}
	return set
}

// Viable reports whether the voters can still elect a master and commit updates if the nodes in out
// fail permanently.
func (o *Options) Viable(voters, out core.SeatSet) bool {
	for d := range o.Datacentres {
		if o.Rule == core.RuleLocality.String() && o.Lacks(voters, voters&^out, d) {
			return false
		}
	}
	return o.CanElect(voters, out)
}

// CanElect reports whether the voters that are not in out form a majority that includes a node
// eligible to be master.
func (o *Options) CanElect(voters, out core.SeatSet) bool {
	left := voters &^ out
	return 2*left.Len() > voters.Len() && o.Eligible(left) != 0
}

// SeatsIn returns the nodes in the datacentre with the given index.
func (o *Options) SeatsIn(datacentre int) (set core.SeatSet) {
	for s := range core.Seat(o.Nodes) {
		if int(s)%o.Datacentres == datacentre {
			set = set.With(s)
		}
	}
	return set
}

// Lacks reports whether set has no node in the given datacentre, although the datacentre contains a
// voter.
func (o *Options) Lacks(voters, set core.SeatSet, datacentre int) bool {
	return o.hasNodeIn(voters, datacentre) && !o.hasNodeIn(set, datacentre)
}

func (o *Options) hasNodeIn(set core.SeatSet, datacentre int) bool {
	return set&o.SeatsIn(datacentre) != 0
}

// swarmRoles draws datacentres and special roles, although most runs have none. The result is
// always a valid configuration.
func (o *Options) swarmRoles(s *choice.Stream) {
	o.Rule = core.RuleMajority.String()
	voters := o.Nodes
	if voters >= 2 && s.Below(4) == 0 {
		o.Datacentres = 2
		if voters >= 3 && s.Below(3) == 0 {
			o.Datacentres = 3
		}
		if s.Below(3) != 0 {
			o.Rule = core.RuleLocality.String()
		}
	}
	if voters >= 3 && s.Below(5) == 0 {
		w := core.Seat(s.Below(voters))
		if o.Rule != core.RuleLocality.String() || o.Datacentres == 0 || o.hasNodeIn(o.Voters()&^core.SeatSet(0).With(w), int(w)%o.Datacentres) {
			o.Witnesses = o.Witnesses.With(w)
		}
	}
	// A learner is added as an extra node, so that the number of voters stays the same.
	if s.Below(6) == 0 {
		o.Learners = o.Learners.With(core.Seat(o.Nodes))
		o.Nodes++
	}
	full := func() core.Seat {
		for {
			if c := core.Seat(s.Below(voters)); !o.Witnesses.Has(c) {
				return c
			}
		}
	}
	switch s.Below(8) {
	case 0, 1:
		o.Preferred = o.Preferred.With(full())
	case 2:
		o.Preferred = o.Preferred.With(full()).With(full())
	case 3:
		o.Masters = o.Masters.With(full())
	default: // no preferred or forced masters
	}
}
