package config

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/core"
)

// AllowsStaleMessages says whether messages of an earlier process of a node may reach a later one.
func (o *Options) AllowsStaleMessages() bool {
	return o.Replay > 0 || o.LeaseReplay > 0 || o.StaleResponse > 0 || o.Delay == "late"
}

// DefaultDelta is how many instances behind its entry a change of voters is in force, unless the options say.
const DefaultDelta = 2*core.DefaultAlpha + 64

// Window is how many instances may be in flight. With the rule of localities an
// operator's order goes beyond the window of updates, which may be full of what a lost
// datacentre keeps from being chosen; as far as acceptors take one (core's reach).
func (o *Options) Window() int {
	if o.Rule == core.RuleLocality.String() {
		return max(DefaultDelta, o.Delta)
	}
	return core.DefaultAlpha
}

// flight is how many bytes may be undecided behind the first value, whatever that has: as many as
// an acceptor takes.
func (o *Options) FlightBytes() int {
	f := cmp.Or(o.Flight, core.MaxFlightBytes)
	return f + f/2
}

// RoleOf says what a node is by its configuration.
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

// MaxNodes bounds the nodes of a world.
const MaxNodes = 7

// NodeName returns the configured name of a node.
func NodeName(seat core.Seat) string { return "n" + string('0'+rune(seat)) }

// SeatOf returns the seat of the node with that name.
func SeatOf(name string) core.Seat { return core.Seat(name[1] - '0') }

// Campaigns: what is expected of a cluster whose disks lose durable data.
const (
	// campaignRecoverable keeps every loss within the budget. All nodes that are not
	// excused must converge.
	campaignRecoverable = "recoverable"
	// campaignRefusal goes beyond now and then. Then nothing has to go on, but
	// nobody may lie, and what can't go on must say so.
	CampaignRefusal = "refusal"
)

var Campaigns = []string{campaignRecoverable, CampaignRefusal}

// What power losses tear: sectors are written whole or not at all; or the
// bytes being written may be a mix; or, without "powersafe overwrite", the whole
// sector may be.
const (
	SectorsAny    = "any"
	SectorsPSOW   = "psow"
	SectorsAtomic = "atomic"
)

var sectorRules = []string{SectorsAny, SectorsPSOW, SectorsAtomic}
