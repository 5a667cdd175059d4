package timeline

import (
	"fmt"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// This file samples the state of nodes, links and clients after each event.

// AfterEvent records the changes that the last event made to nodes, links and clients.
func (t *Timeline) AfterEvent() {
	w := t.w
	t.End = w.Now
	if t.frozen {
		return
	}
	if !w.Healed {
		t.Healed = -1
	} else if t.Healed < 0 {
		t.Healed = w.Now
	}
	for i, n := range w.Nodes {
		t.sampleNode(&t.Tracks[i], n)
	}
	t.sampleLinks()
	t.sampleBudget()
	for i, c := range w.Clients {
		t.sampleClient(i, c)
	}
	if p := uint64(w.Truth.Log.Prefix); len(t.Chosen) == 0 && p > 0 ||
		len(t.Chosen) > 0 && p != t.Chosen[len(t.Chosen)-1].Instance {
		t.Chosen = append(t.Chosen, Choice{w.Now, p})
	}
}

func (t *Timeline) sampleNode(l *Track, n *cluster.Node) {
	now := t.w.Now
	l.Lives = UpdateSpans(l.Lives, n.Up && n.Replica != nil, now, 0, "")
	l.Stops = UpdateSpans(l.Stops, n.Up && n.PausedUntil > now, now, n.PausedUntil, "")
	trouble := ""
	switch {
	case n.FullUntil > now:
		trouble = "full"
	case n.SlowDiskUntil > now:
		trouble = "slow"
	}
	l.Disk = UpdateSpans(l.Disk, trouble != "", now, max(n.FullUntil, n.SlowDiskUntil), trouble)
	owed := ""
	if len(n.Waiting) > 0 {
		owed = n.Waiting[0].String()
	}
	l.Pending = UpdateSpans(l.Pending, owed != "", now, 0, owed)
	until := leasedUntil(n)
	l.Leases = UpdateSpans(l.Leases, until > now, now, until, "")
	if s := nodeState(n, now); len(l.States) == 0 || l.States[len(l.States)-1].differs(s) {
		l.States = append(l.States, s)
	}
}

// UpdateSpans opens or extends the last span if on is true, and closes it otherwise. until is the
// time at which the span expires by itself, or 0 if it does not expire.
func UpdateSpans(spans []Span, on bool, now, until int64, text string) []Span {
	last := len(spans) - 1
	open := last >= 0 && spans[last].End < 0
	switch {
	case on && !open:
		return append(spans, Span{Begin: now, End: -1, Text: text, Until: until})
	case on:
		spans[last].Until = until
	case open:
		spans[last].End = now
		if spans[last].Until > 0 {
			spans[last].End = min(now, spans[last].Until)
		}
	}
	return spans
}

// leasedUntil returns the simulation time at which the node's lease expires, assuming that the rate
// of the node's clock does not change. It returns 0 if the node holds no lease.
func leasedUntil(n *cluster.Node) int64 {
	if !n.Up || n.Replica == nil || !n.Replica.Reads().Leased(n.ClockFn) {
		return 0
	}
	// Binary search for the expiry. The lease is valid at low and expired at high.
	low, high := n.Clk.At(n.W.Now), core.Never
	for low+1 < high {
		mid := low + (high-low)/2
		if n.Replica.Reads().Leased(func() core.Time { return mid }) {
			low = mid
		} else {
			high = mid
		}
	}
	clock := n.Clk
	if n.ClockStopped {
		// A stopped clock never reaches the expiry, so count from the end of the pause.
		clock.SetRate(max(n.W.Now, n.PausedUntil), 0)
	}
	return clock.When(high)
}

// nodeState returns the current state of node n.
func nodeState(n *cluster.Node, now int64) NodeState {
	t := NodeState{At: now, PPM: n.Clk.Ppm, Exempt: exemptionReason(n)}
	if n.Up && n.Replica != nil {
		s := n.Replica.Status(n.Clk.At(now))
		t.Up = true
		t.Role = s.Role.String()
		t.Ballot = s.Ballot.String()
		t.Promised = s.Promised.String()
		t.Commit = uint64(s.Commit)
		t.Applied = uint64(s.Applied)
		t.Last = uint64(s.Last)
		t.Waiting = advice.Waiting(&s).String()
		t.Durable.Checkpoint = uint64(s.Checkpoint)
	}
	t.Durable.Promised = n.Ledger.Hard.Promised.String()
	t.Durable.Commit = uint64(n.Ledger.Hard.Commit)
	t.Durable.Last = uint64(n.Ledger.Last)
	return t
}

func (t NodeState) differs(o NodeState) bool {
	o.At = t.At
	return t != o
}

// exemptionReason returns the reason why the node is not required to recover, or "" if it must
// recover.
func exemptionReason(n *cluster.Node) string {
	switch {
	case n.Exemption != cluster.NotExempt:
		return n.Exemption.String()
	case n.Off:
		return "removed and switched off"
	case n.Excluded:
		return "permanently excluded"
	default:
		return ""
	}
}

// sampleBudget records which further failures the cluster can tolerate. It starts a new span in
// t.Budget whenever that tolerance, the set of unavailable nodes or the set of voters changes.
func (t *Timeline) sampleBudget() {
	w := t.w
	voters := w.Voters()
	out := w.Budget.Unavailable()
	var spare core.SeatSet
	for _, n := range w.Nodes {
		if n.Excluded {
			out = out.With(n.Seat)
		}
	}
	if out == t.unavailable && voters == t.voters && w.Budget.Exceeded == t.exceeded && len(t.Budget) > 0 {
		return
	}
	t.unavailable = out
	t.voters = voters
	t.exceeded = w.Budget.Exceeded
	for _, n := range w.Nodes {
		if !out.Has(n.Seat) && voters.Has(n.Seat) && w.Budget.Viable(out.With(n.Seat)) {
			spare = spare.With(n.Seat)
		}
	}
	text := fmt.Sprintf("fault budget: unavailable: %s. One more of these nodes may fail: %s", config.SeatNames(out), config.SeatNames(spare))
	if t.exceeded {
		text = fmt.Sprintf("fault budget exceeded: the cluster cannot recover and must refuse requests. Unavailable: %s", config.SeatNames(out))
	}
	if k := len(t.Budget); k > 0 {
		t.Budget[k-1].End = w.Now
	}
	t.Budget = append(t.Budget, Span{Begin: w.Now, End: -1, Text: text})
}

func (t *Timeline) sampleLinks() {
	var now [config.MaxNodes][config.MaxNodes]bool
	for from := range t.w.Nodes {
		for to := range t.w.Nodes {
			now[from][to] = t.w.Net.Cuts[from][to] > 0
		}
	}
	if now == t.links {
		return
	}
	t.links = now
	if k := len(t.Cuts); k > 0 && t.Cuts[k-1].End < 0 {
		t.Cuts[k-1].End = t.w.Now
	}
	if text := cutText(&now, len(t.w.Nodes)); text != "" {
		t.Cuts = append(t.Cuts, Span{Begin: t.w.Now, End: -1, Text: text, Links: cutLinks(&now)})
	}
}

func cutLinks(cut *[config.MaxNodes][config.MaxNodes]bool) (links [][2]int) {
	for from := range cut {
		for to, isCut := range cut[from] {
			if isCut {
				links = append(links, [2]int{from, to})
			}
		}
	}
	return links
}

// cutText describes the links that are cut. Fully isolated nodes are listed by name, and the
// remaining cuts as pairs of nodes.
func cutText(cut *[config.MaxNodes][config.MaxNodes]bool, nodes int) string {
	var parts []string
	alone := func(n int) bool {
		for m := range nodes {
			if m != n && (!cut[n][m] || !cut[m][n]) {
				return false
			}
		}
		return nodes > 1
	}
	for a := range nodes {
		if alone(a) {
			parts = append(parts, fmt.Sprintf("n%d alone", a))
			continue
		}
		for b := range nodes {
			switch {
			case alone(b) || !cut[a][b] || cut[b][a] && a > b:
			case cut[b][a]:
				parts = append(parts, fmt.Sprintf("n%d | n%d", a, b))
			default:
				parts = append(parts, fmt.Sprintf("n%d ↛ n%d", a, b))
			}
		}
	}
	return strings.Join(parts, ", ")
}

func (t *Timeline) sampleClient(i int, c *cluster.Client) {
	for len(t.current) <= i {
		t.current = append(t.current, nil)
		t.calls = append(t.calls, -1)
	}
	if old := t.current[i]; old != nil {
		call := &t.Calls[t.calls[i]]
		if c.Current == old {
			if call.Nodes[len(call.Nodes)-1] != int(old.Node) {
				call.Nodes = append(call.Nodes, int(old.Node))
			}
			return
		}
		call.End = t.w.Now
		call.Outcome = outcomeNames[old.Outcome]
		call.Text = old.Describe()
	}
	t.current[i] = c.Current
	if c.Current != nil {
		t.calls[i] = len(t.Calls)
		t.Calls = append(t.Calls, Call{Client: i, Begin: c.Current.Sent, End: -1, Nodes: []int{int(c.Current.Node)},
			Text: c.Current.Describe(), Outcome: outcomeNames[cluster.Pending]})
	}
}

var outcomeNames = [...]string{cluster.Pending: "open", cluster.Success: "ok", cluster.NothingHappened: "refused", cluster.Unknown: "unknown"}
