package cluster

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
)

// New returns a World at simulated time 0 with no events scheduled. The caller must set Checks and
// Live before it runs the World.
func New(seed uint64, opts config.Options, d choice.Decider, faults *Faults) *World {
	lease := opts.Lease
	opts.Trim()
	w := &World{Opts: opts, faults: faults, Seed: seed, Rec: choice.Recorder{Next: d}, Hash: choice.FnvOffset,
		Durations: Durations{Sync: choice.SyncTimes(opts.Sync, lease), Stall: choice.StallTimes(lease), Quick: choice.JobTimes(), Turn: choice.LoopDelays(),
			Fault: choice.FaultDurations(lease), Down: choice.Downtimes(lease), Rate: choice.ClockRateDurations(lease), Think: choice.ThinkTimes(opts.Think, lease),
			Redial: choice.RedialDelays(lease), Silence: choice.HalfOpenDurations(lease),
			Replay: choice.ReplayDelays(lease), StaleResponse: choice.StaleResponseDelays(lease),
			SlowJob: choice.SlowJobDelays(lease)}}
	w.Nemesis = Nemesis{W: w}
	w.Disaster = Disaster{w: w}
	w.Bulk = &Bulk{W: w}
	w.Destination = &Destination{w: w, objects: archive.Memory{}}
	w.Budget = LossBudget{W: w}
	w.History = History{W: w}
	w.Coverage = NewCoverage(w)
	for i := range opts.Nodes {
		w.Nodes = append(w.Nodes, NewNode(w, core.Seat(i)))
	}
	w.Connect()
	w.Truth = NewTruth(&w.Opts, w.ledgers())
	w.Exceptions = w.Truth.Log.Exceptions
	w.Truths = []*Truth{w.Truth}
	for _, n := range w.Nodes {
		n.Truth = w.Truth
		n.Off = opts.EtcdFlags && opts.Learners.Has(n.Seat) // etcd has no learners that an operator has not added
	}
	w.Truth.Log.Changed = w.votersChanged(w.Truth)
	return w
}

// Begin schedules a standard run: the first start of every node, the client workload, the faults
// that the options enable, and the final liveness phase.
func (w *World) Begin() {
	w.StartAll()
	w.Nemesis.Begin()
	for i := range w.Opts.Clients {
		w.AddClient()
		w.Clients[i].Begin()
	}
	w.Bulk.Begin()
	w.beginOverload()
	w.ScheduleQuietPeriods()
	w.Push(Event{At: w.End(), Kind: EvHeal})
}
