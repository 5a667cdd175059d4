package cluster

import (
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/simnet"
	"github.com/openvstorage/arakoon-go/sim/internal/trace"
)

// This file simulates the permanent loss of a whole datacentre at the end of a run. The locality
// rule requires every datacentre to store each update. No update is therefore acknowledged until an
// operator waives that requirement for the lost datacentre. The remaining nodes must then make
// progress even after all of them restart, which verifies that the waiver is durable.

// lostSite describes a datacentre that is lost for the whole liveness phase.
type lostSite struct {
	name   string // empty if no datacentre is lost
	waived bool   // the cluster has agreed to stop waiting for this datacentre
	// mistake is true if the operator has yet to restore the datacentre by mistake, and must then waive it again.
	mistake bool
}

// loseSite may permanently isolate one datacentre, provided that the remaining nodes form a
// majority and can elect a master. It does nothing before the first instance is chosen, because
// bootstrapping needs every node.
func (w *World) loseSite() {
	if w.Opts.Rule != core.RuleLocality.String() || w.Truth.Log.Prefix == 0 {
		return
	}
	w.siteLossDraws++
	c := w.Choose(choice.Identity{N: w.siteLossDraws}, choice.DecideLoseSite, choice.Odds{PPM: w.Opts.LoseSite, Outcomes: w.Opts.Datacentres})
	if c == 0 {
		return
	}
	site := w.Opts.SeatsIn(c - 1)
	if !w.Budget.Steady() || site&w.Voters() == 0 || !w.Opts.CanElect(w.Voters(), site) {
		w.noEffect(choice.Identity{N: w.siteLossDraws}, choice.DecideLoseSite, overBudget)
		return
	}
	w.lostSite = lostSite{name: w.Opts.Datacentre(core.Seat(c - 1))}
	w.lostSite.mistake = w.Choose(choice.Identity{N: w.siteLossDraws}, choice.DecideMistake,
		choice.Odds{PPM: 500_000, Outcomes: 1}) != 0
	w.TraceCluster(trace.Fault, -1, "%s is permanently lost", w.lostSite.name)
	w.Counts[config.FaultLoseSite]++
	for _, n := range w.Nodes {
		n.Excluded = site.Has(n.Seat)
	}
	w.cutPermanently(simnet.Around("left out", site, w.Seats()))
}

// waiveLostSite asks the master to stop waiting for the lost datacentre. Once the master confirms, all
// remaining nodes are restarted. The request is repeated only if the cluster starts to wait for the datacentre
// again. That happens through a mistake of the operator, or when a new master recovers an older request.
func (w *World) waiveLostSite() {
	if w.lostSite.name == "" {
		return
	}
	for _, n := range w.RequiredNodes() {
		if n.Leads() && w.lostSite.waived && w.lostSite.mistake {
			w.lostSite.mistake = false
			w.SendAdmin(n, Waive(w.lostSite.name, false), nil)
			w.Live.SiteWaived()
		} else if n.Leads() && (!w.lostSite.waived || n.isRestoring(w.lostSite.name)) {
			w.SendAdmin(n, Waive(w.lostSite.name, true), func(r *Request) { w.onWaived(r.Outcome == Success) })
		}
	}
}

// isRestoring reports whether the master is trying to make a datacentre required for updates again.
// This is the case if the master is waiting for the datacentre although the committed configuration
// does not require it.
func (n *Node) isRestoring(datacentre string) bool {
	s := n.Replica.Status(n.Clk.At(n.W.Now)).Protocol
	return s.Setting.Has(datacentre) && slices.Contains(s.Awaited, datacentre)
}

func (w *World) onWaived(done bool) {
	if !done || w.lostSite.waived {
		return
	}
	w.lostSite.waived = true
	w.Coverage.Hit(MarkSiteLost)
	for _, n := range w.RequiredNodes() {
		w.Restart(n)
	}
	w.Live.SiteWaived()
}

// restoreSite makes updates wait for a lost datacentre again, shortly after the datacentre has
// returned.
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
