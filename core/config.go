package core

import (
	"fmt"
	"time"
)

// Protocol defaults and limits.
const (
	// DefaultLease is the lease period of the OCaml Arakoon, and FastLease is the period that keeps
	// a failover below one second.
	DefaultLease = 10 * time.Second
	FastLease    = 750 * time.Millisecond
	// DefaultDiskTimeout is the Config.DiskTimeout of a server. An update may have to wait for the
	// sync that is running and then for its own, so this tolerates syncs of a little under 3 s.
	DefaultDiskTimeout = 6 * time.Second
	MinLease           = 100 * time.Millisecond
	MaxLease           = time.Hour
	// DefaultAlpha is the default limit on how many instances beyond its commit index a master may
	// propose updates.
	DefaultAlpha = 16
	// MinWindow and MaxWindow bound the pipeline window, which is the number of instances in flight
	// at which a master stops proposing client updates. The window adapts to the measured latency.
	MinWindow = 2
	MaxWindow = 8
	// CommitNoticeDelay is how long a master waits to piggyback a new commit index on another
	// message before it sends the index separately.
	CommitNoticeDelay = 5 * time.Millisecond
)

// Drift returns the maximum clock error that the protocol tolerates on each node over the given
// period, which is 2% of the period. Precisely, no clock may run more than 4% faster than another.
func Drift(period time.Duration) time.Duration { return period / 50 }

// Config holds the settings of a Node. The voters that it lists bootstrap the cluster. After that,
// the membership is determined by the log.
type Config struct {
	ClusterID string
	// Seats lists all configured nodes. The voters must be sorted by name, and so must the
	// learners.
	Seats       []SeatConfig
	Self        Seat
	Incarnation Incarnation // identifies this node's TLog directory
	// NewCluster is a fresh random value that becomes the cluster's unique identifier (its
	// incarnation) if this node bootstraps the cluster. Otherwise it is unused.
	NewCluster Incarnation
	// ClusterIncarnation, if not empty, restricts this node to the cluster with that incarnation,
	// in the format of Incarnation.String. The node then never bootstraps a new cluster, even if
	// all disks are empty.
	ClusterIncarnation string
	// ExplicitBootstrap prevents this node from taking part in bootstrapping a new cluster until it
	// gets the input AllowBootstrap. The node can still join an existing cluster.
	ExplicitBootstrap bool
	// ListenFirst is how long this node waits for calls before it bootstraps (see solitary.go).
	ListenFirst time.Duration
	// JoinByAddress selects etcd's rules for joining. A disk that the membership does not record is then
	// admitted only at the address of a member, and a removed disk is never admitted again (see places.go).
	JoinByAddress bool
	// LeasePeriod is the length of the lease that this node requests as master. It determines how
	// soon a failed master is replaced. The nodes of a cluster may use different periods.
	LeasePeriod time.Duration
	// LeaseReads lets this node, as master, serve linearizable reads without the confirmation of a quorum.
	// Such a read can be stale if a clock violates the bound on its drift (see confirm.go).
	LeaseReads bool
	// DiskTimeout is how long a sync or the transfer of a large message may take before the node
	// treats it as a failure. A value below LeasePeriod, such as zero, selects LeasePeriod. Safety
	// does not depend on it.
	DiskTimeout time.Duration
	// Alpha limits how many instances beyond its commit index a master may propose updates. It is
	// used only if this node bootstraps the cluster. Zero selects DefaultAlpha.
	Alpha uint32
	// Delta is the number of instances after which a chosen change of voters takes effect. It is
	// used only if this node bootstraps the cluster. Zero selects the default.
	Delta uint32
	// FlightBytes limits the total size of the values that are proposed but not yet chosen. A
	// single value may exceed the limit. The limit is also ignored in order to propose a waiver,
	// which exempts a failed datacentre from the quorum. Zero selects MaxFlightBytes.
	FlightBytes int
	// Seed seeds the random jitter of timeouts. Safety does not depend on it.
	Seed uint64
	// ProcessID distinguishes this process from earlier processes that used the same disk. It must
	// be nonzero and different at every start. Otherwise a delayed response to an earlier process
	// could conceal that the disk was rolled back (see rollback.go).
	ProcessID uint64
	// BootstrapWithout lists the voters that the bootstrap should not wait for.
	BootstrapWithout []string
	// Rule is the quorum rule for updates. It is fixed when the cluster is bootstrapped, and
	// changing it later has no effect.
	Rule Rule
	// Masters, if not empty, is the set of nodes that are allowed to become master.
	Masters SeatSet
	// CatchUpOnly prevents this node from campaigning and from asking to become a voter. It is
	// meant for a process that exits once it has caught up.
	CatchUpOnly bool
	// AwaitVoters makes a starting voter wait for the other voters before it votes (see startWait).
	// Every host in which a cluster can be recovered must set it.
	AwaitVoters bool
	// Preferred is the set of preferred masters. A preferred node takes over from a master that is
	// not preferred once it has been caught up for StableFor, which defaults to two lease periods.
	Preferred SeatSet
	StableFor time.Duration
	// MaxVersion is the highest protocol version that this node supports. Zero selects Version.
	// Only simulated nodes use a lower value.
	MaxVersion byte
	// HeldVersion, unless it is zero, is the protocol version above which this node does not let the cluster rise.
	// The node still supports MaxVersion, so it keeps working in a cluster that has already risen.
	HeldVersion byte
	// Functions is the set of user functions that this node's state machine provides. It may
	// contain at most MaxFunctions functions.
	Functions FunctionSet
	// SameEndpoint reports whether two addresses lead to the same node. It must depend only on its arguments.
	// If it is nil, the addresses are compared as text.
	SameEndpoint func(a, b string) bool
}

func (c *Config) diskTimeout() time.Duration { return max(c.DiskTimeout, c.LeasePeriod) }

// Rule is a quorum rule. It determines which votes are required to choose an update.
type Rule uint8

// The quorum rules. Config.Validate checks that the resulting quorums intersect.
const (
	RuleMajority Rule = iota
	// RuleLocality requires a majority that includes a voter from every datacentre, except for
	// datacentres that have been exempted (waived).
	RuleLocality
)

// String returns the name of the rule as written in the configuration file.
func (r Rule) String() string {
	if r == RuleLocality {
		return "locality"
	}
	return "majority"
}

// SeatConfig describes a node that is listed in the configuration file.
type SeatConfig struct {
	Name       string
	Datacentre string
	// Address is the node's network address, at most MaxAddressBytes long. This package does not
	// interpret it.
	Address string
	// Learner marks a node that takes no part in the bootstrap and does not vote unless an operator
	// promotes it.
	Learner bool
	// Witness marks a node that votes and stores the log, but serves no data and never campaigns.
	Witness bool
}

// Validate returns an error if the configuration is invalid.
func (c *Config) Validate() error {
	switch {
	case len(c.Seats) == 0 || len(c.Seats) > MaxSeats:
		return fmt.Errorf("core: %d nodes configured, must be between 1 and %d", len(c.Seats), MaxSeats)
	case int(c.Self) >= len(c.Seats):
		return fmt.Errorf("core: Config.Self is %d, but only %d nodes are configured", c.Self, len(c.Seats))
	case c.Incarnation.IsZero():
		return fmt.Errorf("core: the TLog directory has no incarnation")
	case !validDelta(c.Alpha, c.Delta):
		return fmt.Errorf("core: delta is %d, must be between %d and %d", c.Delta, c.Alpha+1, maxAcceptValues)
	case !c.Functions.wellFormed():
		return fmt.Errorf("core: this binary has %d user functions, at most %d are allowed", len(c.Functions)/functionHashBytes, MaxFunctions)
	case c.LeasePeriod < MinLease || c.LeasePeriod > MaxLease:
		return fmt.Errorf("core: lease period is %v, must be between %v and %v", c.LeasePeriod, MinLease, MaxLease)
	}
	if err := c.validateOrder(); err != nil {
		return err
	}
	if c.voters() == 0 {
		return fmt.Errorf("core: no voter among the configured nodes")
	}
	if c.electable(c.voters()) == 0 {
		return fmt.Errorf("core: no node could ever be master: every node is a witness, a learner, or excluded by the master option")
	}
	return c.validateRule()
}

// validateOrder checks the lengths of names and addresses, and checks that the voters and the
// learners are each sorted by name. Sorting ensures that all initial voters number the nodes in the
// same way.
func (c *Config) validateOrder() error {
	for i, s := range c.Seats {
		if s.Name == "" || len(s.Name) > MaxNameBytes || len(s.Address) > MaxAddressBytes {
			return fmt.Errorf("core: node %q: the name must be 1 to %d bytes long, and the addresses at most %d bytes in total", s.Name, MaxNameBytes, MaxAddressBytes)
		}
		for _, before := range c.Seats[:i] {
			if before.Name == s.Name || before.Name > s.Name && before.Learner == s.Learner {
				return fmt.Errorf("core: nodes %q and %q are not in ascending order", before.Name, s.Name)
			}
		}
	}
	return nil
}

// voters returns the nodes that the configuration file lists as voters.
func (c *Config) voters() SeatSet {
	var s SeatSet
	for i, seat := range c.Seats {
		if !seat.Learner {
			s = s.With(Seat(i))
		}
	}
	return s
}
