package config

import (
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
)

// What the options make of the nodes: who votes, who serves, where they stand.

// Trim takes seats out of the roles that no node has.
func (o *Options) Trim() {
	all := core.SeatSet(1)<<o.Nodes - 1
	for _, set := range []*core.SeatSet{&o.Witnesses, &o.Learners, &o.Preferred, &o.Masters} {
		*set &= all
	}
}

// Voters returns the seats that found the cluster.
func (o *Options) Voters() (set core.SeatSet) {
	for s := range core.Seat(o.Nodes) {
		if !o.Learners.Has(s) {
			set = set.With(s)
		}
	}
	return set
}

// Datacentre returns where a seat stands; "" if none is named.
func (o *Options) Datacentre(s core.Seat) string {
	if o.Datacentres == 0 {
		return ""
	}
	return "dc" + string('0'+rune(int(s)%o.Datacentres))
}

// Address returns that of a node which has moved so often to another machine; "" if nodes have none.
func (o *Options) Address(s core.Seat, moves int) string {
	if !o.Addresses {
		return ""
	}
	return fmt.Sprintf("10.0.%d.%d", moves, s)
}

// sameDelay says that messages between sites take as long as those within; farDelayNames
// are what the options of such delays may say.
const sameDelay = "same"

var farDelayNames = append([]string{sameDelay}, choice.MessageDelayNames...)

// Site returns where a seat stands in the network.
func (o *Options) Site(s core.Seat) int { return int(s) % max(o.Sites, 1) }

// DelayBetween returns the name of the law of delays of a directed link.
func (o *Options) DelayBetween(from, to core.Seat) string {
	switch a, b := o.Site(from), o.Site(to); {
	case a < b && o.Far != sameDelay:
		return o.Far
	case a > b && o.FarBack != sameDelay:
		return o.FarBack
	}
	return o.Delay
}

// Roles fills in what the configuration file says about all nodes.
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
	c.Delta = uint32(o.Delta)
}

// period returns the lease period in a node's configuration file.
func (o *Options) PeriodOf(s core.Seat) time.Duration {
	if !o.UnevenLeases {
		return o.Lease
	}
	return o.Lease * []time.Duration{2, 1, 4}[int(s)%3] / 2
}

// Fit says why core would refuse a configuration file that the options make: each of
// them is right by itself, and some don't go together.
func (o Options) Validate() error {
	o.Trim()
	for s := range core.Seat(o.Nodes) {
		c := core.Config{Self: s, Incarnation: core.Incarnation{1}, LeasePeriod: o.PeriodOf(s)}
		o.ApplyRoles(&c)
		if err := c.Validate(); err != nil {
			return fmt.Errorf("sim: options that don't go together: %w", err)
		}
	}
	return nil
}

// With changes options by "name=value,…", as ParseOptions does. What the seed drew for the
// configuration file gives way where it doesn't go together with these changes.
func (o Options) With(changes string) (Options, error) {
	changed, err := ParseOptions(o, changes)
	if err != nil || changed.Validate() == nil {
		return changed, err
	}
	o.Witnesses = 0
	o.Learners = 0
	o.Preferred = 0
	o.Masters = 0
	o.Datacentres, o.Rule, o.UnevenLeases = 2, core.RuleMajority.String(), false
	if changed, err = ParseOptions(o, changes); err == nil {
		err = changed.Validate()
	}
	return changed, err
}

// Files fills in how a node writes its log and its checkpoints.
func (o *Options) ApplyStorage(c *replica.Config) {
	c.TLogMaxEntries = o.MaxEntries
	c.LogCacheBytes = int64(o.Cache)
	c.TLogMaxSize = int64(o.Segment)
	c.Retention = tlog.Retention{Entries: uint64(o.Retain)}
	c.Compress = o.Compress
	c.Reserve = int64(o.Reserve)
	c.BatchBytes = o.Batch
	if o.Segment > 0 { // else a whole large one would be prepared
		c.Preallocate = int64(o.Preallocate)
	}
	c.CheckpointPeriod = o.Lease * time.Duration(o.Period) / 10
	c.ChunkBytes = o.Chunk
	c.Core.FlightBytes = o.Flight
	if o.Chunk > 0 && o.Bulk > 100 { // else the bound of the liveness phase is too short for all chunks
		c.ChunkBytes = 10 * max(o.Chunk, 2000)
	}
	if o.MaxPending > 0 {
		c.Limits = replica.Limits{Updates: o.MaxPending, Reads: o.MaxPending, Bytes: maxPendingBytes, Log: 10 * maxPendingBytes}
	}
	c.MinSkippedBytes = int64(o.Skip)
	c.FeedHold = o.Lease * time.Duration(o.Hold) / 10
}

// maxPendingBytes is how much room there is where little may wait: for the largest update that
// clients send, and a few small ones.
const maxPendingBytes = 24_000

// Standers returns those of some voters that may lead.
func (o *Options) Eligible(voters core.SeatSet) core.SeatSet {
	set := voters &^ o.Witnesses
	if o.Masters != 0 {
		set &= o.Masters
	}
	return set
}

// Viable says whether some voters can lead, and get updates chosen, with those that are out gone for good.
func (o *Options) Viable(voters, out core.SeatSet) bool {
	for d := range o.Datacentres {
		if o.Rule == core.RuleLocality.String() && o.Lacks(voters, voters&^out, d) {
			return false
		}
	}
	return o.CanElect(voters, out)
}

// Elects says whether the voters that are not out are a majority, and one of them may lead.
func (o *Options) CanElect(voters, out core.SeatSet) bool {
	left := voters &^ out
	return 2*left.Len() > voters.Len() && o.Eligible(left) != 0
}

// SeatsIn returns the seats of a datacentre.
func (o *Options) SeatsIn(datacentre int) (set core.SeatSet) {
	for s := range core.Seat(o.Nodes) {
		if int(s)%o.Datacentres == datacentre {
			set = set.With(s)
		}
	}
	return set
}

// Lacks reports whether a set has nobody of a datacentre that has voters.
func (o *Options) Lacks(voters, set core.SeatSet, datacentre int) bool {
	return o.hasNodeIn(voters, datacentre) && !o.hasNodeIn(set, datacentre)
}

func (o *Options) hasNodeIn(set core.SeatSet, datacentre int) bool {
	return set&o.SeatsIn(datacentre) != 0
}

// swarmRoles deals out roles: mostly none. Whatever it draws is a configuration
// that core accepts.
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
	if s.Below(6) == 0 { // the newcomer takes a seat behind the others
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
	default: // anybody leads who may
	}
}
