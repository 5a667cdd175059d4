package check

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// This file has the cases for the whole cluster and its clients: one-lease-holder, linearizable,
// liveness, response-in-time, deterministic, bounded-resources, eligible-master and no-panic.

var errUnforeseen = errors.New("something that nobody thought of")

var leaseCases = []oracle.Case{
	{Flaw: "two nodes would serve", Run: func(flawed bool) *oracle.Violation {
		var l oracle.Leases
		return oracle.FirstOf(l.Check(0b100), l.Check(oracle.Pick(flawed, core.SeatSet(0b101), 0b001)))
	}},
	{Flaw: "a node would serve an older state than clients were told of", Run: func(flawed bool) *oracle.Violation {
		var s oracle.Serving
		s.Responded(7)
		s.Responded(5) // a response that took longer
		return s.Check(1, oracle.Pick(flawed, core.Instance(6), 7))
	}},
	{Flaw: "a read is served from a view that was taken without a lease", Run: func(flawed bool) *oracle.Violation {
		return oracle.ReadState{Applied: 7, Leased: !flawed}.CheckRead(1, 7)
	}},
	{Flaw: "a read is served from another view than readers were shown under the lease", Run: func(flawed bool) *oracle.Violation {
		return oracle.ReadState{Applied: 7, Leased: true}.CheckRead(1, oracle.Pick(flawed, core.Instance(8), 7))
	}},
	{Flaw: "another node behaves as if it had the lease", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		if flawed {
			other := s.Others(m)[0]
			other.Replica, other.Clk = m.Replica, m.Clk
			other.ClockFn = m.ClockFn
		}
		s.Checks.AfterEvent()
		return s.Found()
	}},
}

var roleCases = []oracle.Case{
	{Flaw: "a learner serves", Run: func(flawed bool) *oracle.Violation {
		o := config.Options{Nodes: 4, Learners: 0b1000}
		return oracle.CheckEligible(oracle.Pick(flawed, core.SeatSet(0b1000), 0b0100), o.Eligible(o.Voters()))
	}},
	{Flaw: "a witness serves", Run: func(flawed bool) *oracle.Violation {
		o := config.Options{Nodes: 3, Witnesses: oracle.Pick(flawed, core.SeatSet(0b010), 0b100)}
		return oracle.CheckEligible(0b010, o.Eligible(o.Voters()))
	}},
	{Flaw: "a node serves that is not among the forced masters", Run: func(flawed bool) *oracle.Violation {
		o := config.Options{Nodes: 3, Masters: oracle.Pick(flawed, core.SeatSet(0b001), 0b010)}
		return oracle.CheckEligible(0b010, o.Eligible(o.Voters()))
	}},
}

// put and look return operations for handwritten histories.
func put(call, end int64, i core.Instance, key string) model.Op {
	return model.Op{Call: call, Return: end, Update: command.Set{Key: key, Value: []byte(key)}, Instance: i}
}

func look(call, end int64, i core.Instance, key string, found bool) model.Op {
	return model.Op{Call: call, Return: end, Query: command.Exists{Key: key}, Response: command.QueryResult{Found: found}, Instance: i}
}

// checked runs both checkers, with a set of "a" chosen at instance 1 and a set of "b" at 2.
func checked(ops ...model.Op) *oracle.Violation {
	return checkHistory(model.Checker{}, ops, oracle.ChosenValues(oracle.Set("a"), oracle.Set("b")).Order(), true,
		new(cluster.Stats))
}

var historyCases = []oracle.Case{
	{Flaw: "a view is served as another instance's", Run: func(flawed bool) *oracle.Violation {
		v := stateOf(oracle.Set("a"))
		return oracle.CheckView(0, v, oracle.Pick(flawed, core.Instance(2), v.Applied()))
	}},
	{Flaw: "a process's weak reads go back", Run: func(flawed bool) *oracle.Violation {
		last := core.Instance(0)
		return oracle.FirstOf(checkMonotonicRead(0, &last, 5), checkMonotonicRead(0, &last, oracle.Pick(flawed, core.Instance(4), 5)))
	}},
	{Flaw: "a weak read of a state that never was", Run: func(flawed bool) *oracle.Violation {
		weak := look(0, 4, 1, "b", flawed)
		weak.Weak = true
		return checkHistory(model.Checker{}, []model.Op{weak},
			oracle.ChosenValues(oracle.Set("a"), oracle.Set("b")).Order(), false, new(cluster.Stats))
	}},
	{Flaw: "a stale read", Run: func(flawed bool) *oracle.Violation {
		return checked(put(0, 4, 1, "a"), put(0, 4, 2, "b"), look(5, 6, oracle.Pick(flawed, core.Instance(1), 2), "b", !flawed))
	}},
	{Flaw: "a read that goes back in time", Run: func(flawed bool) *oracle.Violation {
		return checked(put(0, 9, 2, "b"), look(1, 2, 2, "b", true), look(3, 4, oracle.Pick(flawed, core.Instance(1), 2), "b", !flawed))
	}},
	{Flaw: "a success that was never chosen", Run: func(flawed bool) *oracle.Violation {
		return checked(put(0, 4, 2, oracle.Pick(flawed, "c", "b")), look(5, 6, 2, "c", false))
	}},
	{Flaw: "a value that nobody wrote", Run: func(flawed bool) *oracle.Violation {
		return checked(put(0, 4, 1, "a"), look(5, 6, 2, oracle.Pick(flawed, "c", "a"), true))
	}},
	{Flaw: "a wrong result of an update", Run: func(flawed bool) *oracle.Violation {
		op := model.Op{Call: 0, Return: 4, Update: command.Set{Key: "a", Value: []byte("a")}, Instance: 1}
		if flawed {
			op.Result = command.Failed(command.CodeNotFound, "a")
		}
		return checked(op)
	}},
}

var orderCases = []oracle.Case{
	{Flaw: "updates of one connection are executed in another order than they were sent", Run: func(flawed bool) *oracle.Violation {
		o := oracle.NewConnectionOrder()
		for k, key := range []string{"a", "b"} {
			o.Taken(command.Encode(command.Set{Key: key, Value: []byte(key)}), 1, uint32(k+1))
		}
		first, second := "a", "b"
		if flawed {
			first, second = second, first
		}
		return o.Check(oracle.ChosenValues(oracle.Set(first), oracle.Set(second)).Order())
	}},
	{Flaw: "a read misses the update before it", Run: func(flawed bool) *oracle.Violation {
		p := new(oracle.ResponseOrder)
		return oracle.FirstOf(p.Next(false, 7), p.Next(true, oracle.Pick[core.Instance](flawed, 6, 7)))
	}},
	{Flaw: "a read sees the update behind it", Run: func(flawed bool) *oracle.Violation {
		p := new(oracle.ResponseOrder)
		return oracle.FirstOf(p.Next(true, 7), p.Next(false, oracle.Pick[core.Instance](flawed, 7, 8)))
	}},
}

var checkersAgreeCases = []oracle.Case{
	{Flaw: "an answer names an instance that it does not rest on", Run: func(flawed bool) *oracle.Violation {
		return checked(put(0, 4, oracle.Pick(flawed, core.Instance(1), 2), "b"))
	}},
	{Flaw: "the instances explain what no search does", Run: func(flawed bool) *oracle.Violation {
		return checkVerdictsAgree(nil, oracle.Pick(flawed, errUnforeseen, nil)) // correct checkers never disagree on a history
	}},
}

var livenessCases = []oracle.Case{
	{Flaw: "nothing commits any more", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		if flawed {
			for _, n := range s.Nodes {
				n.StaysDown, n.Excluded = n != m, n != m
				if n != m {
					n.DieAs("for good", false)
				}
			}
		}
		s.Heal()
		s.RunUntil(s.Now + 2*recoveryTime(s.World))
		return s.Found()
	}},
	{Flaw: "a node does not come to the others' state", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		s.Writer(1, 20)
		s.Wait(20)
		s.Heal()
		if flawed {
			s.CutOff(s.Others(m)[0])
		}
		s.RunUntil(s.Now + 2*recoveryTime(s.World))
		return s.Found()
	}},
	{Flaw: "nothing commits in time", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		s.Boot()
		s.Heal()
		l := checkerOf(s.World).liveness
		l.Deadline = s.Now - oracle.Pick[int64](flawed, 1, 0)
		l.Probe()
		return s.Found()
	}},
	{Flaw: "a cluster at rest is told to stop, and doesn't", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		s.Boot()
		s.Heal()
		s.Wait(10*shutdownTimeout + 10)
		checkerOf(s.World).liveness.Stopping = oracle.Pick(flawed, 1, s.Now)
		checkerOf(s.World).liveness.PollShutdown()
		return s.Found()
	}},
	{Flaw: "a process stops by itself", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		m.MayStop = !flawed
		m.Stopped(errUnforeseen)
		return s.Found()
	}},
}

var idleCases = []oracle.Case{
	{Flaw: "nodes go on standing for election", Run: func(flawed bool) *oracle.Violation {
		return checkIdleElections(idleCampaigns+oracle.Pick[uint64](flawed, 1, 0), idleCampaigns)
	}},
	{Flaw: "nodes write much though none had to catch up, nor a master to propose again", Run: func(flawed bool) *oracle.Violation {
		c := quiescence{ChosenAtHalf: 5, Unpersisted: oracle.Pick[uint64](flawed, 0, 3)}
		return checkIdleSyncs(10, c.MaxSyncs(5, 1))
	}},
	{Flaw: "nodes go on writing to their logs", Run: func(flawed bool) *oracle.Violation { return checkIdleSyncs(oracle.Pick[uint64](flawed, 7, 6), 6) }},
	{Flaw: "nodes go on sending messages", Run: func(flawed bool) *oracle.Violation {
		return checkIdleMessages(0, 1, oracle.Pick[uint64](flawed, 101, 100), 100)
	}},
	{Flaw: "a master is driven out again and again", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		s.Boot()
		s.Heal()
		if flawed {
			for k := range int64(12) {
				s.Push(cluster.Event{At: s.Now + s.Lease(8+3*k), Kind: cluster.EvScript, Run: func() {
					if m := s.Serving(); m != nil {
						s.SendAdmin(m, cluster.HandOver(""), nil)
					}
				}})
			}
		}
		s.RunUntil(s.Now + 2*recoveryTime(s.World))
		return s.Found()
	}},
}

var refusalCases = []oracle.Case{
	{Flaw: "an operator's order has no answer, though all is at rest", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		if r := s.SendAdmin(m, cluster.CheckpointNow, nil); flawed {
			r.Admin = func(*replica.Replica, core.Time, any) {} // the request is lost
		}
		s.Wait(50)
		return inspect(m).checkAdminAnswered()
	}},
	{Flaw: "a request is left without an answer", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		n := s.Nodes[0]
		n.Up = true
		n.Waiting = []*cluster.Request{{Taken: s.Lease(10)}}
		s.Now = s.Lease(10) + s.Lease(10)*responseTimeout*21/20 + oracle.Pick[int64](flawed, 1, 0)
		return inspect(n).checkOverdue()
	}},
	{Flaw: "a request is left without an answer after a stop of its process", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		n := s.Nodes[0]
		n.Up, n.ResumedAt = true, s.Lease(oracle.Pick[int64](flawed, 11, 15))
		n.Waiting = []*cluster.Request{{Taken: s.Lease(10)}}
		s.Now = s.Lease(45)
		return inspect(n).checkOverdue()
	}},
	{Flaw: "a node that leads no more keeps a client waiting", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		s.Wait(10)
		s.Until("an idle master", 10, func() bool { return len(m.Jobs)+len(m.Inbox) == 0 })
		m.Waiting = []*cluster.Request{{Taken: s.Now, Op: workload.Operation{Update: command.Nop{}}}}
		m.IsMaster, inspect(m).responses.masterUntil = false, s.Now
		s.Now += s.Lease(10)*21/20 + oracle.Pick[int64](flawed, 1, 0)
		return inspect(m).checkOverdue()
	}},
	{Flaw: "a node that doesn't lead lets a read wait", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Query: command.Get{}}}}
		m.IsMaster, s.Now = !flawed, s.Now+s.Lease(20)
		return inspect(m).checkRejectsPromptly(m.Clk.At(s.Now))
	}},
	{Flaw: "a node that led until lately may lift its ballot for a read", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Query: command.Get{}}}}
		m.IsMaster, s.Now = false, s.Now+s.Lease(20)
		inspect(m).responses.masterUntil = s.Now - s.Lease(10)*oracle.Pick[int64](flawed, 2, 1)
		return inspect(m).checkRejectsPromptly(m.Clk.At(s.Now))
	}},
	{Flaw: "for a master whose machine and clock stood still, no time went by", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Query: command.Get{}}}}
		m.IsMaster, inspect(m).responses.masterUntil, m.ClockStopped, m.ClockStoppedAt = false, s.Now, !flawed, s.Now
		s.Now += s.Lease(20)
		m.ResumeClock()
		return inspect(m).checkRejectsPromptly(m.Clk.At(s.Now))
	}},
	{Flaw: "a read that no turn has taken in yet", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Query: command.Get{}}}}
		if m.IsMaster, s.Now = false, s.Now+s.Lease(20); !flawed {
			m.Deferred = []cluster.Input{{Kind: cluster.InRead, Req: m.Waiting[0]}}
		}
		return inspect(m).checkRejectsPromptly(m.Clk.At(s.Now))
	}},
	{Flaw: "a node that doesn't lead lets an update wait", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Update: command.Nop{}}}}
		if m.IsMaster, s.Now = false, s.Now+s.Lease(20); flawed { // it arrived after the last iteration, and the next one has not run
			m.Replica.Submit(replica.Request{Update: command.Encode(command.Nop{})})
		}
		return inspect(m).checkRejectsPromptly(m.Clk.At(s.Now))
	}},
	{Flaw: "an answer to a request that does not wait", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		r := &cluster.Request{Op: workload.Operation{Update: command.Nop{}}}
		if !flawed {
			m.Waiting = append(m.Waiting, r)
		}
		m.HandleResponse(&replica.Response{Tag: r, Instance: 1, Result: command.Result{}})
		return s.Found()
	}},
	{Flaw: "a refusal that says nothing a client can go by", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		r := &cluster.Request{Op: workload.Operation{Update: command.Nop{}}}
		m.Waiting = append(m.Waiting, r)
		m.HandleResponse(&replica.Response{Tag: r, Err: oracle.Pick(flawed, errUnforeseen, replica.ErrNotMaster)})
		return s.Found()
	}},
	{Flaw: "answers leave in another order than the requests came", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(1))
		p := &cluster.Conn{Client: s.AddClient(), Node: s.Nodes[0]}
		for range 2 {
			p.Sent = append(p.Sent, &cluster.Request{Client: p.Client, Conn: p, Op: workload.Operation{Update: command.Nop{}}, Outcome: cluster.Success})
		}
		p.HandleResponse(p.Sent[oracle.Pick(flawed, 1, 0)])
		return s.Found()
	}},
	{Flaw: "a change of master fails a forwarded update", Run: func(flawed bool) *oracle.Violation {
		return checkForwardTimeout(1, oracle.Pick(flawed, time.Second, 12*time.Second), 6*time.Second, replica.ErrOutcomeUnknown)
	}},
}

var submissionCases = []oracle.Case{
	{Flaw: "an update is executed that was refused", Run: func(flawed bool) *oracle.Violation {
		s := oracle.NewSubmissions()
		a := command.Encode(command.Set{Key: "a", Value: []byte("a")})
		s.Taken(a)
		if flawed {
			s.Refused(a)
		}
		return s.Check(oracle.ChosenValues(oracle.Set("a")).Order())
	}},
	{Flaw: "an update is executed twice", Run: func(flawed bool) *oracle.Violation {
		s := oracle.NewSubmissions()
		s.Taken(command.Encode(command.Set{Key: "a", Value: []byte("a")}))
		s.Taken(command.Encode(command.Set{Key: "b", Value: []byte("b")}))
		return s.Check(oracle.ChosenValues(oracle.Set("a"), oracle.Set(oracle.Pick(flawed, "a", "b"))).Order())
	}},
	{Flaw: "an update is executed that nobody asked for", Run: func(flawed bool) *oracle.Violation {
		s := oracle.NewSubmissions()
		s.Taken(command.Encode(command.Set{Key: "a", Value: []byte("a")}))
		return s.Check(oracle.ChosenValues(oracle.Set(oracle.Pick(flawed, "b", "a"))).Order())
	}},
}

var determinismCases = []oracle.Case{
	{Flaw: "one event comes at another time", Run: func(flawed bool) *oracle.Violation {
		o := config.FaultFree()
		o.Leases = 2
		first := newRun(o).Run()
		w := newRun(o)
		if flawed {
			w.Push(cluster.Event{At: w.Now + 1, Kind: cluster.EvScript, Run: func() {}})
		}
		second := w.Run()
		return sameRun(&first, &second)
	}},
	{Flaw: "a file differs at the end", Run: func(flawed bool) *oracle.Violation {
		o := config.FaultFree()
		o.Leases = 2
		first := newRun(o).Run()
		w := newRun(o)
		if flawed {
			_, _ = w.Nodes[0].Disk.Create("stray") // the case fails if the file is missing
		}
		second := w.Run()
		return sameRun(&first, &second)
	}},
}

var exclusiveJobCases = []oracle.Case{
	{Flaw: "two jobs sync the log", Run: func(flawed bool) *oracle.Violation {
		second := oracle.Pick(flawed, replica.JobSync, replica.JobApply)
		return checkJobConcurrency(0,
			[]*cluster.RunningJob{{Job: &replica.Job{Kind: replica.JobSync}}, {Job: &replica.Job{Kind: second}}})
	}},
	{Flaw: "a process that must end begins to sync its log", Run: func(flawed bool) *oracle.Violation {
		return checkNoWritesAfterFatal(0, []*replica.Job{{Kind: oracle.Pick(flawed, replica.JobSync, replica.JobImport)}})
	}},
	{Flaw: "a snapshot takes its place while something is applied", Run: func(flawed bool) *oracle.Violation {
		r := new(cluster.RunningJob)
		r.Overlapped[oracle.Pick(flawed, replica.JobApply, replica.JobRead)] = true
		return checkImportExclusive(0, r)
	}},
}

var boundsCases = []oracle.Case{
	{Flaw: "a forwarded update is kept after its response", Run: func(flawed bool) *oracle.Violation {
		return checkForwarding(1, &replica.Status{Forwarding: 1, ForwardingBytes: 10}, oracle.Pick(flawed, 0, 1), 10)
	}},
	{Flaw: "a node at rest keeps a segment that nobody needs", Run: func(flawed bool) *oracle.Violation {
		s, m := nodeWithWholeLog()
		if flawed {
			s.Opts.Retain = 8 // the node keeps more than its configuration specifies
		}
		return oracle.FirstOf(s.Found(), inspect(m).checkRetention())
	}},
	{Flaw: "a log is kept for a peer that has stopped fetching", Run: func(flawed bool) *oracle.Violation {
		s, m := nodeWithWholeLog()
		s.Opts.Retain = 8
		inspect(m).recordFetch(&core.Fetch{From: 1})
		if flawed {
			s.Now += int64(2 * time.Minute)
		}
		return oracle.FirstOf(s.Found(), inspect(m).checkRetention())
	}},
	{Flaw: "a node at rest has changes that no checkpoint will have", Run: func(flawed bool) *oracle.Violation {
		s, m := nodeWithDirtyStore()
		if flawed {
			s.Now += 2 * int64(s.Opts.Lease) // and nothing happens
		} else {
			s.Wait(10)
		}
		inspect(m).recordDirty()
		return oracle.FirstOf(s.Found(), inspect(m).checkCheckpointDelay())
	}},
	{Flaw: "a change is a moment old when a rest ends", Run: func(flawed bool) *oracle.Violation {
		s, m := nodeWithDirtyStore()
		s.Now += int64(s.Opts.Lease) * oracle.Pick[int64](flawed, 3, 1) / 2
		return inspect(m).checkCheckpointDelay()
	}},
	{Flaw: "a promise too long for a frame", Run: func(flawed bool) *oracle.Violation {
		told := []core.Entry{{Instance: 1, Value: make(core.Value, 900)}, {Instance: 2, Value: make(core.Value, oracle.Pick(flawed, 31, 30))}}
		return checkMessageSize(&core.Envelope{Msg: &core.Promise{From: 1, Entries: told}}, 30)
	}},
	{Flaw: "an Accept too long for a frame", Run: func(flawed bool) *oracle.Violation {
		values := []core.Value{make(core.Value, 900), make(core.Value, oracle.Pick(flawed, 31, 30))}
		return checkMessageSize(&core.Envelope{Msg: &core.Accept{From: 1, Values: values}}, 30)
	}},
	{Flaw: "a process spins", Run: func(flawed bool) *oracle.Violation {
		return checkSpins(0, maxSpins+oracle.Pick(flawed, 1, 0))
	}},
	boundsCase("inputs pile up", func(n *cluster.Node, flawed bool) {
		n.Inbox = make([]cluster.Input, maxInbox+oracle.Pick(flawed, 1, 0))
	}),
	boundsCase("jobs pile up", func(n *cluster.Node, flawed bool) {
		n.Jobs = make([]*cluster.RunningJob, maxJobs+oracle.Pick(flawed, 1, 0))
	}),
	{Flaw: "a log is looked after for ever", Run: func(flawed bool) *oracle.Violation {
		n := &node{Node: &cluster.Node{W: &cluster.World{}}}
		n.maintenance.logJobs = oracle.Pick(flawed, maxLogMaintenanceJobs, maxLogMaintenanceJobs-1)
		return n.checkLogMaintenance(replica.JobMaintenance)
	}},
	{Flaw: "a store's file stays long", Run: func(flawed bool) *oracle.Violation { return checkFileSize(0, oracle.Pick(flawed, 39, 38), 10, 4) }},
	{Flaw: "a store is moved together for ever", Run: func(flawed bool) *oracle.Violation {
		u := storeMaintenance{Checkpoint: 7, Slices: maxSlices(3) - 1, Pages: 3}
		return oracle.FirstOf(u.CheckSlice(0, 7, 3), u.CheckSlice(0, oracle.Pick[core.Instance](flawed, 7, 9), 3))
	}},
	{Flaw: "a process waits for the end of a job, and none is out", Run: func(flawed bool) *oracle.Violation { return checkNotAwaitingJob(0, flawed) }},
	{Flaw: "a process waits for room in memory that is there", Run: func(flawed bool) *oracle.Violation { return checkNotAwaitingMemory(0, true, !flawed) }},
	{Flaw: "a log is kept for peers that it can't feed any more", Run: func(flawed bool) *oracle.Violation {
		return checkLogReleased(0, replica.Status{Checkpoint: 50, OlderCheckpoint: 50, LogNeededFrom: oracle.Pick[core.Instance](flawed, 20, 51)})
	}},
	{Flaw: "a file is left over", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(1))
		m := s.Boot()
		_, err := m.Disk.Create(cluster.LogDir + "/" + oracle.Pick(flawed, "leftover", "reserve"))
		must(err)
		return inspect(m).checkNoLeftoverFiles()
	}},
	{Flaw: "a part of a snapshot is left over, though no node that is left out has more", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(3))
		m := s.Boot()
		behind := s.Others(m)[0]
		s.CutOff(behind)
		s.Writer(1, 20)
		s.Wait(20)
		_, err := behind.Disk.Create(cluster.StorePath + ".part")
		must(err)
		m.Excluded = !flawed
		return inspect(behind).checkNoLeftoverFiles()
	}},
}

func boundsCase(flaw string, fill func(*cluster.Node, bool)) oracle.Case {
	return oracle.Case{Flaw: flaw, Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(1))
		m := s.Boot()
		fill(m, flawed)
		status := m.Replica.Status(m.ClockFn())
		return inspect(m).checkBounds(&status)
	}}
}

var panicCases = []oracle.Case{
	{Flaw: "a process panics", Run: func(flawed bool) *oracle.Violation {
		s := newStage(stage.Options(1))
		s.Boot()
		s.Push(cluster.Event{At: s.Now, Kind: cluster.EvScript, Run: func() {
			if flawed {
				panic("a bug")
			}
		}})
		s.Wait(1)
		return s.Found()
	}},
}
