package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// A datacentre may be gone for good when all faults end, with every node in it. Under the
// locality rule nothing is acknowledged then until an operator waives it. The rest must go on
// from there by itself, also when all of it is restarted and nobody who heard the operator is
// left: check liveness.

// lostSite is such a datacentre.
type lostSite struct {
	name   string // "": none
	waived bool   // an operator was told so
}

// loseSite takes a datacentre away for good, if the rest can still lead and has a majority.
// The first boot needs them all.
func (w *World) loseSite() {
	if w.Opts.Rule != core.RuleLocality.String() || w.Truth.Ghost.Prefix == 0 {
		return
	}
	w.siteLossDraws++
	c := w.Choose(choice.Identity{N: w.siteLossDraws}, choice.DecideLoseSite, choice.Odds{PPM: w.Opts.LoseSite, Outcomes: w.Opts.Datacentres})
	if c == 0 || !w.Budget.Steady() {
		return
	}
	site := w.Opts.SeatsIn(c - 1)
	if site&w.Voters() == 0 || !w.Opts.CanElect(w.Voters(), site) {
		return
	}
	w.Live.site = lostSite{name: w.Opts.Datacentre(core.Seat(c - 1))}
	w.traceCluster(trace.Fault, -1, "%s is lost for good", w.Live.site.name)
	w.Counts[config.FaultLoseSite]++
	for _, n := range w.Nodes {
		n.Excluded = site.Has(n.Seat)
	}
	w.cutPermanently(simnet.Around("left out", site, w.Seats()))
}

// waive has the operator ask the master to go on without the lost site. Once that is
// done, all nodes that may have heard it are restarted, and nothing more is said, unless an earlier
// order to restore the site comes up again, whose outcome he never heard.
func (l *Liveness) waive() {
	w := l.W
	if l.site.name == "" {
		return
	}
	for _, n := range l.present() {
		if n.leads() && (!l.site.waived || n.isRestoring(l.site.name)) {
			w.SendAdmin(n, Waive(l.site.name, true), func(r *Request) { l.onWaived(r.Outcome == Success) })
		}
	}
}

// restores reports whether a master says that updates wait for a datacentre which is waived
// by all that is chosen: what waits is the order to restore it.
func (n *Node) isRestoring(datacentre string) bool {
	s := n.Replica.Status(n.Clk.At(n.W.Now)).Protocol
	return s.Setting.Has(datacentre) && slices.Contains(s.Awaited, datacentre)
}

func (l *Liveness) onWaived(done bool) {
	if !done || l.site.waived {
		return
	}
	l.site.waived = true
	l.acked = false
	l.marker = nil
	l.W.Coverage.Hit(MarkSiteLost)
	for _, n := range l.present() {
		l.W.Restart(n)
	}
	l.from = l.W.Now
	l.Deadline = l.from + livenessBound*l.W.longestPeriod()
}

// restoreSite has the operator let the site count again, some time after its return.
func (w *World) restoreSite(site lostSite) {
	if !site.waived {
		return
	}
	w.Later(int64(w.Opts.Lease)/4, func() {
		if s := w.Truth.Leases.Holder; s != core.NoSeat {
			w.SendAdmin(w.Nodes[s], Waive(site.name, false), nil)
		}
	})
}
