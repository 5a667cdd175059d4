package cluster

import "github.com/openvstorage/arakoon-go/sim/internal/trace"

// A truce ends all faults for a while, as the end of the run does for good: the cluster
// must recover, and come to rest. Then it all begins anew, on what the quiet period has left.
// Much goes wrong only where trouble ends, and without quiet periods a run has one such moment.

// Truces schedules them, each so long before the end that something comes of it.
func (w *World) ScheduleQuietPeriods() {
	every := int64(w.Opts.QuietInterval) * int64(w.Opts.Lease)
	for at := every; every > 0 && at+every <= w.End(); at += every {
		w.Push(Event{At: at, Kind: EvScript, Run: w.beginQuietPeriod})
	}
}

// End returns when all faults end for good.
func (w *World) End() int64 { return int64(w.Opts.Lease) * int64(w.Opts.Leases) }

// truce begins one, unless the last lasts still. A cluster that has lost more than it can
// make good needs no more of them, nor one whose clocks go wrong for good.
func (w *World) beginQuietPeriod() {
	if w.Healed || w.Budget.Exceeded || w.Opts.Drift {
		return
	}
	w.inQuietPeriod = true
	w.Heal()
}

// endQuietPeriod lets the faults begin again, and the clients.
func (w *World) endQuietPeriod() {
	w.traceCluster(trace.World, -1, "the truce is over")
	w.Coverage.Hit(MarkQuietPeriod)
	w.Healed = false
	w.inQuietPeriod = false
	w.restoreSite(w.Live.site)
	w.Live = Liveness{W: w, Campaigns: w.Live.Campaigns}
	w.restoreExcluded()
	for _, c := range w.Clients {
		c.Begin()
	}
	w.Bulk.Begin()
}

// restoreExcluded ends what a minority was left with.
func (w *World) restoreExcluded() {
	for _, c := range w.permanentCuts {
		w.Net.End(c)
	}
	w.permanentCuts = nil
	w.Net.Heal()
	for _, n := range w.Nodes {
		n.Excluded = false
		if n.StaysDown {
			n.StaysDown = false
			w.Push(Event{At: w.Now, Kind: EvStart, Node: n.Id()})
		}
		w.Net.Break(n.Seat, false)
	}
}
