package explore

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// Bounds makes the state space finite. The limits apply to each path from the initial state. The
// fields Rounds, Slow, CatchUp, Hints and PruneDead are switches with the values 0 and 1.
type Bounds struct {
	Nodes int // number of voters, from 2 to 5
	// Candidates restricts campaigning to this many nodes, starting with the first. If it is 0, all
	// nodes may campaign.
	Candidates     int
	Ballots        int // maximum number of ballots started in each configuration
	Values         int // maximum number of client values proposed
	Crashes        int // maximum total number of power losses
	CrashesPerNode int // maximum number of power losses per node, or 0 for no separate limit
	HandOvers      int // maximum number of leadership transfer requests
	// Waivers is the maximum number of requests to exempt a datacentre from the quorum or to
	// require it again. If it is 0, the cluster has no datacentres.
	Waivers int
	Replace int // voter to replace with an extra node, counting from 1, or 0 for none
	// Delta is the number of instances after which the replacement of a voter takes effect.
	// Searches that replace a voter use a pipeline depth of 1.
	Delta  int
	Beats  int // maximum number of heartbeats beyond the first of each new master
	Rounds int // 1 to deliver heartbeats and their responses, 0 to drop them
	Alarms int // maximum number of timeouts other than election and heartbeat timeouts
	// Slow is 1 to make a write and its fsync separate steps, so that a crash can occur between
	// them, and 0 to combine them.
	Slow      int
	CatchUp   int // 1 to deliver Fetch messages, 0 to drop them
	Hints     int // 1 to deliver Nack, Probe, Identity and ReportReply, 0 to drop them
	PruneDead int // 1 to remove messages that can no longer have any effect
	// Spec selects the checks: 0 for the rules of this package, 2 for the specification, and 1 for
	// both.
	Spec int
}

// specAlone is the value of Bounds.Spec that checks steps only against the specification.
const specAlone = 2

// DefaultBounds returns bounds that can be explored exhaustively in a few seconds.
func DefaultBounds() Bounds {
	return Bounds{Nodes: 3, Ballots: 1, Values: 1, Crashes: 1, Delta: 2, Slow: 1, CatchUp: 1, PruneDead: 1, Spec: 1}
}

// field describes one bound for parsing and help output.
type field struct {
	name     string
	at       func(*Bounds) *int
	min, max int
	reason   string
}

// fields lists all bounds in the order in which they are printed.
var fields = []field{
	{"nodes", func(b *Bounds) *int { return &b.Nodes }, 2, maxNodes, "number of voters"},
	{"standers", func(b *Bounds) *int { return &b.Candidates }, 0, maxNodes, "number of nodes that may campaign (0 for all)"},
	{"ballots", func(b *Bounds) *int { return &b.Ballots }, 1, 16, "ballots started in each configuration"},
	{"values", func(b *Bounds) *int { return &b.Values }, 0, 8, "client values, each proposed in a separate instance"},
	{"crashes", func(b *Bounds) *int { return &b.Crashes }, 0, 8, "total power losses"},
	{"each", func(b *Bounds) *int { return &b.CrashesPerNode }, 0, 8, "power losses per node (0 for no separate limit)"},
	{"handovers", func(b *Bounds) *int { return &b.HandOvers }, 0, 4, "leadership transfer requests"},
	{"waivers", func(b *Bounds) *int { return &b.Waivers }, 0, 4, "waiver requests (if not 0, the nodes span two datacentres and use locality quorums)"},
	{"replace", func(b *Bounds) *int { return &b.Replace }, 0, maxNodes - 1, "voter to replace with an extra node (1 for n0, 0 for none)"},
	{"delta", func(b *Bounds) *int { return &b.Delta }, 2, 8, "instances from the replacement entry to its boundary"},
	{"beats", func(b *Bounds) *int { return &b.Beats }, 0, 8, "heartbeats beyond the first of each new master"},
	{"rounds", func(b *Bounds) *int { return &b.Rounds }, 0, 1, "whether heartbeats and their responses are delivered"},
	{"alarms", func(b *Bounds) *int { return &b.Alarms }, 0, 8, "timeouts other than election and heartbeat timeouts"},
	{"slow", func(b *Bounds) *int { return &b.Slow }, 0, 1, "whether a write and its fsync are separate steps"},
	{"catchup", func(b *Bounds) *int { return &b.CatchUp }, 0, 1, "whether Fetch messages are delivered"},
	{"hints", func(b *Bounds) *int { return &b.Hints }, 0, 1, "whether Nack, Probe, Identity and ReportReply messages are delivered"},
	{"bury", func(b *Bounds) *int { return &b.PruneDead }, 0, 1, "whether messages that can no longer have any effect are removed"},
	{"spec", func(b *Bounds) *int { return &b.Spec }, 0, specAlone, "checks to run (0 for the explorer's rules, 2 for the specification, 1 for both)"},
}

// String formats the bounds in the syntax accepted by [ParseBounds].
func (b Bounds) String() string {
	var parts []string
	for _, f := range fields {
		parts = append(parts, fmt.Sprintf("%s=%d", f.name, *f.at(&b)))
	}
	return strings.Join(parts, ",")
}

// BoundsHelp returns help text with one line per bound.
func BoundsHelp() string {
	var b strings.Builder
	for _, f := range fields {
		fmt.Fprintf(&b, "  %-10s %s, %d to %d\n", f.name, f.reason, f.min, f.max)
	}
	return b.String()
}

// ParseBounds returns base with the overrides in text applied. The text is a comma-separated list
// of name=number pairs. It returns an error for an unknown name, a value out of range, or an
// invalid combination of bounds.
func ParseBounds(base Bounds, text string) (Bounds, error) {
	for _, part := range strings.Split(text, ",") {
		if part == "" {
			continue
		}
		name, number, _ := strings.Cut(part, "=")
		n, err := strconv.Atoi(number)
		if err != nil {
			return base, fmt.Errorf("explore: bound %q is not of the form name=number", part)
		}
		if err := base.set(name, n); err != nil {
			return base, err
		}
	}
	return base, base.validate()
}

func (b *Bounds) validate() error {
	if b.Replace > 0 && (b.Replace > b.Nodes || b.Nodes == maxNodes || b.Waivers > 0) {
		return fmt.Errorf("explore: replace=%d needs %[1]d to %d nodes and waivers=0", b.Replace, maxNodes-1)
	}
	return nil
}

// seats returns the total number of nodes, including the learner that replaces a voter.
func (b *Bounds) seats() int { return b.Nodes + min(b.Replace, 1) }

// window returns the cluster's pipeline depth (alpha) and the number of instances after which a
// change of voters takes effect (delta). When a voter is replaced, both are small so that the
// search can reach the new configuration.
func (b *Bounds) window() (alpha, delta uint32) {
	if b.Replace == 0 {
		return core.DefaultAlpha, 0
	}
	return 1, uint32(b.Delta)
}

func (b *Bounds) set(name string, n int) error {
	for _, f := range fields {
		if f.name != name {
			continue
		}
		if n < f.min || n > f.max {
			return fmt.Errorf("explore: bound %s is %d, but must be between %d and %d", name, n, f.min, f.max)
		}
		*f.at(b) = n
		return nil
	}
	return fmt.Errorf("explore: unknown bound %q", name)
}

// candidates returns the set of nodes that may become master. The empty set means all nodes.
func (b *Bounds) candidates() core.SeatSet { return 1<<b.Candidates - 1 }

// mayCrash reports whether the bounds allow another power loss of the given node.
func (b *Bounds) mayCrash(crashes *[maxNodes]uint8, seat int) bool {
	all := 0
	for _, d := range crashes {
		all += int(d)
	}
	return all < b.Crashes && (b.CrashesPerNode == 0 || int(crashes[seat]) < b.CrashesPerNode)
}

// carries reports whether the network delivers messages of the given kind. All other messages are
// lost, which the protocol must tolerate in any case.
func (b *Bounds) carries(kind core.MessageKind) bool {
	switch kind {
	case core.KindHeartbeat, core.KindHeartbeatReply, core.KindRenew, core.KindRenewed:
		return b.Rounds > 0
	case core.KindNack, core.KindProbe, core.KindIdentity, core.KindRemoval, core.KindReportReply:
		return b.Hints > 0
	case core.KindFetch:
		return b.CatchUp > 0
	default:
		return true
	}
}
