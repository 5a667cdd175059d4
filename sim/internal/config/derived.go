package config

import (
	"cmp"
	"time"

	"github.com/openvstorage/arakoon-go/core"
)

// AllowsStaleMessages reports whether the options replay or delay messages enough for them to
// arrive after a node has restarted.
func (o *Options) AllowsStaleMessages() bool {
	return o.Replay > 0 || o.LeaseReplay > 0 || o.StaleResponse > 0 || o.Delay == "late"
}

// DefaultDelta is the default number of instances between a membership entry and the instance at
// which the new voters take over.
const DefaultDelta = 2*core.DefaultAlpha + 64

// Window returns the maximum number of instances in flight. The limit is higher if the quorum rule
// requires every datacentre. A failed datacentre can then block enough updates to fill the normal
// window, so admin requests may exceed it, up to the limit that acceptors enforce.
func (o *Options) Window() int {
	if o.Rule == core.RuleLocality.String() {
		return max(DefaultDelta, o.Delta)
	}
	return cmp.Or(o.Alpha, core.DefaultAlpha)
}

// FlightBytes returns the maximum total size of undecided values that an acceptor accepts. The
// first value is not counted, regardless of its size.
func (o *Options) FlightBytes() int {
	f := cmp.Or(o.Flight, core.MaxFlightBytes)
	return f + f/2
}

// MayReadStale reports whether a master may rely on its lease although the clocks violate their bound.
func (o *Options) MayReadStale() bool {
	return o.Drift && o.LeaseReads
}

// RoleOf describes the configured role of a node, for example "witness in dc1".
func (o *Options) RoleOf(s core.Seat) string {
	role := "voter"
	switch {
	case o.Learners.Has(s):
		role = "learner"
	case o.Witnesses.Has(s):
		role = "witness"
	}
	if dc := o.Datacentre(s); dc != "" {
		role += " in " + dc
	}
	return role
}

// MaxNodes is the maximum number of nodes in a simulated cluster.
const MaxNodes = 7

// NodeName returns the configured name of a node.
func NodeName(seat core.Seat) string { return "n" + string('0'+rune(seat)) }

// SeatOf is the inverse of [NodeName].
func SeatOf(name string) core.Seat { return core.Seat(name[1] - '0') }

// The values of Options.Campaign, which determines how much durable data a run may destroy and what
// is then expected of the cluster.
const (
	// campaignRecoverable keeps data loss within the amount that the cluster can repair. All nodes
	// must converge, except those that need manual repair.
	campaignRecoverable = "recoverable"
	// CampaignRefusal occasionally destroys more data than the cluster can repair. Progress is then
	// no longer required, but nodes must not return wrong results, and a node that cannot continue
	// must report an error.
	CampaignRefusal = "refusal"
)

// Campaigns lists the valid values of Options.Campaign.
var Campaigns = []string{campaignRecoverable, CampaignRefusal}

// The values of Options.Sectors, which determines how a power loss can tear a sector. SectorsAny
// can corrupt the whole sector. SectorsPSOW ("powersafe overwrite") can corrupt only the bytes
// being written. SectorsAtomic writes each sector completely or not at all.
const (
	SectorsAny    = "any"
	SectorsPSOW   = "psow"
	SectorsAtomic = "atomic"
)

var sectorRules = []string{SectorsAny, SectorsPSOW, SectorsAtomic}

// Tenths returns the duration of n tenths of a lease period.
func (o *Options) Tenths(n int) time.Duration { return o.Lease * time.Duration(n) / 10 }

// SafeClockError is the largest value of ClockError for which the leases of the nodes are safe.
const SafeClockError = 19_600

// HasUndeclaredDrift reports whether the clocks may break the protocol's bound although the checks rely on it.
func (o Options) HasUndeclaredDrift() bool { return !o.Drift && o.ClockError > SafeClockError }
