package cluster

import "github.com/openvstorage/arakoon-go/sim/internal/trace"

// A quiet period stops all faults temporarily. As at the end of a run, the cluster must recover and
// become idle. Faults and clients then resume from the resulting state. Many bugs appear only when
// faults stop, and without quiet periods that would happen only once per run.

// ScheduleQuietPeriods schedules a temporary stop of all faults every Options.QuietInterval lease
// periods. The last stop is at least one such interval before faults end permanently.
func (w *World) ScheduleQuietPeriods() {
	every := int64(w.Opts.QuietInterval) * int64(w.Opts.Lease)
	for at := every; every > 0 && at+every <= w.End(); at += every {
		w.Push(Event{At: at, Kind: EvScript, Run: w.beginQuietPeriod})
	}
}

// End returns the simulated time at which fault injection stops permanently.
func (w *World) End() int64 { return int64(w.Opts.Lease) * int64(w.faultLeases()) }

// beginQuietPeriod stops all faults temporarily, unless the previous stop is still in progress. It
// does nothing in runs that have lost more data than the cluster can repair.
func (w *World) beginQuietPeriod() {
	if w.Healed || w.Budget.Exceeded {
		return
	}
	w.InQuietPeriod = true
	w.Heal()
}

// EndQuietPeriod resumes fault injection and restarts the client workload.
func (w *World) EndQuietPeriod() {
	w.TraceCluster(trace.World, -1, "the quiet period ends")
	w.Coverage.Hit(MarkQuietPeriod)
	w.Healed = false
	w.InQuietPeriod = false
	w.restoreSite(w.lostSite)
	w.lostSite = lostSite{}
	w.restoreExcluded()
	for _, c := range w.Clients {
		c.Begin()
	}
	w.Bulk.Begin()
}

// restoreExcluded removes the permanent faults of all excluded nodes and restarts those that are
// down.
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
