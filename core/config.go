package core

import (
	"fmt"
	"time"
)

// Defaults and limits of the protocol.
const (
	DefaultLease = 10 * time.Second
	MinLease     = 100 * time.Millisecond
	MaxLease     = time.Hour
	DefaultAlpha = 16 // instances past the commit index
	MinWindow    = 2  // instances in flight at least; adapts up to MaxWindow
	MaxWindow    = 8
	// CommitNoticeDelay is how long a commit index waits for a message to ride on.
	CommitNoticeDelay = 5 * time.Millisecond
)

// Drift is how much either clock may err over one period: 2 %.
func Drift(period time.Duration) time.Duration { return period / 50 }

// Config is what a node is told at its start. Its voters found the cluster; from then on the log
// says which nodes are members.
type Config struct {
	ClusterID   string
	Seats       []SeatConfig // every configured node: voters by name, learners by name
	Self        Seat
	Incarnation Incarnation // of this node's TLog directory
	// NewCluster is a fresh random incarnation, used only if this node makes the
	// genesis.
	NewCluster Incarnation
	// ClusterIncarnation is the incarnation, as String prints it, of the only cluster that this node may
	// belong to: it founds none, however blank all disks look. Empty: it may.
	ClusterIncarnation string
	LeasePeriod        time.Duration
	Alpha              uint32 // used only in a genesis that this node makes
	Delta              uint32 // likewise; see Genesis
	FlightBytes        int    // bounds the undecided values, unless there is only one; 0: MaxFlightBytes
	Seed               uint64 // seeds the jitter; safety doesn't depend on it
	// ProcessID tells this process from earlier ones on the same disk: not 0, and new at every start.
	// Else a late answer to an earlier process could hide that the disk was rolled back (amnesia.go).
	ProcessID uint64
	// BootstrapWithout names voters to go on without at first boot.
	BootstrapWithout []string
	// Rule is how updates are counted; only a genesis that this node makes takes it
	// from here.
	Rule Rule
	// Masters are the only seats that may lead; none: any that may campaign.
	Masters SeatSet
	// CatchUpOnly keeps this process from campaigning and from asking for a vote: it is about to end.
	CatchUpOnly bool
	// Preferred seats lead whenever one of them is caught up and has been so for
	// StableFor (0: two lease periods).
	Preferred SeatSet
	StableFor time.Duration
	// Speaks is the newest version that this node speaks; 0: Version. Only simulated nodes
	// speak an older one.
	Speaks byte
	// Functions are the user functions of this node's state machine, at most MaxFunctions.
	Functions FunctionSet
}

// Rule says which votes make an update chosen.
type Rule uint8

// The rules; quorum.go shows that they intersect.
const (
	RuleMajority Rule = iota
	RuleLocality      // a majority, and one voter of every datacentre
)

// String returns the name as the configuration file has it.
func (r Rule) String() string {
	if r == RuleLocality {
		return "locality"
	}
	return "majority"
}

// SeatConfig is one node of the configuration file.
type SeatConfig struct {
	Name       string
	Datacentre string
	Address    string // where hosts reach it: opaque to core, at most MaxAddressBytes
	Learner    bool   // no founder: it votes only if an order gives it a vote
	Witness    bool   // votes and keeps the log, serves no data, never campaigns
}

// Validate says what is wrong with the configuration, if anything is.
func (c *Config) Validate() error {
	switch {
	case len(c.Seats) == 0 || len(c.Seats) > MaxSeats:
		return fmt.Errorf("core: %d nodes configured, 1 to %d allowed", len(c.Seats), MaxSeats)
	case int(c.Self) >= len(c.Seats):
		return fmt.Errorf("core: own seat %d of %d", c.Self, len(c.Seats))
	case c.Incarnation.IsZero():
		return fmt.Errorf("core: the TLog directory has no incarnation")
	case !validDelta(c.Alpha, c.Delta):
		return fmt.Errorf("core: delta %d, allowed are %d to %d", c.Delta, c.Alpha+1, maxAcceptValues)
	case !c.Functions.wellFormed():
		return fmt.Errorf("core: this build has %d user functions, at most %d are allowed", len(c.Functions)/functionHashBytes, MaxFunctions)
	case c.LeasePeriod < MinLease || c.LeasePeriod > MaxLease:
		return fmt.Errorf("core: lease period %v, allowed are %v to %v", c.LeasePeriod, MinLease, MaxLease)
	}
	if err := c.validateOrder(); err != nil {
		return err
	}
	if c.voters() == 0 {
		return fmt.Errorf("core: no voter among the configured nodes")
	}
	if c.electable(c.voters()) == 0 {
		return fmt.Errorf("core: no node could ever be master: witnesses and learners can't, nor can who is not listed as master")
	}
	return c.validateRule()
}

// validateOrder wants voters, and learners, in the order of their names: then every
// founder gives everybody the same seat.
func (c *Config) validateOrder() error {
	for i, s := range c.Seats {
		if s.Name == "" || len(s.Name) > MaxNameBytes || len(s.Address) > MaxAddressBytes {
			return fmt.Errorf("core: node %q: a name has 1 to %d bytes, and all its addresses together at most %d", s.Name, MaxNameBytes, MaxAddressBytes)
		}
		for _, before := range c.Seats[:i] {
			if before.Name == s.Name || before.Name > s.Name && before.Learner == s.Learner {
				return fmt.Errorf("core: nodes %q and %q are not in ascending order", before.Name, s.Name)
			}
		}
	}
	return nil
}

// voters returns the seats that the configuration file wants as voters.
func (c *Config) voters() SeatSet {
	var s SeatSet
	for i, seat := range c.Seats {
		if !seat.Learner {
			s = s.With(Seat(i))
		}
	}
	return s
}
