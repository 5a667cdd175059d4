package sim

import (
	"errors"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/model"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/rules"
	"github.com/openvstorage/arakoon-go/sim/internal/workload"
)

// What the whole cluster does, and what its clients see: one-lease-holder, linearizable, liveness, answer-in-time, deterministic,
// bounded-resources, eligible-master, no-panic.

var errUnforeseen = errors.New("something that nobody thought of")

var leaseCases = []oracle.Case{
	{Flaw: "two nodes would serve", Play: func(flawed bool) *oracle.Violation {
		var l oracle.Leases
		return oracle.FirstOf(l.Look(0b100), l.Look(oracle.Pick(flawed, core.SeatSet(0b101), 0b001)))
	}},
	{Flaw: "a node would serve an older state than clients were told of", Play: func(flawed bool) *oracle.Violation {
		var s oracle.Serving
		s.Answered(7)
		s.Answered(5) // an answer that took longer
		return s.Look(1, oracle.Pick(flawed, core.Instance(6), 7))
	}},
	{Flaw: "a read is served from a view that was taken without a lease", Play: func(flawed bool) *oracle.Violation {
		return oracle.Offer{Applied: 7, Leased: !flawed}.Stood(1, 7)
	}},
	{Flaw: "a read is served from another view than readers were shown under the lease", Play: func(flawed bool) *oracle.Violation {
		return oracle.Offer{Applied: 7, Leased: true}.Stood(1, oracle.Pick(flawed, core.Instance(8), 7))
	}},
	{Flaw: "another node behaves as if it had the lease", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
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
	{Flaw: "a learner serves", Play: func(flawed bool) *oracle.Violation {
		o := config.Options{Nodes: 4, Learners: 0b1000}
		return oracle.MayServe(oracle.Pick(flawed, core.SeatSet(0b1000), 0b0100), o.Standers(o.Voters()))
	}},
	{Flaw: "a witness serves", Play: func(flawed bool) *oracle.Violation {
		o := config.Options{Nodes: 3, Witnesses: oracle.Pick(flawed, core.SeatSet(0b010), 0b100)}
		return oracle.MayServe(0b010, o.Standers(o.Voters()))
	}},
	{Flaw: "a node serves that is not among the forced masters", Play: func(flawed bool) *oracle.Violation {
		o := config.Options{Nodes: 3, Masters: oracle.Pick(flawed, core.SeatSet(0b001), 0b010)}
		return oracle.MayServe(0b010, o.Standers(o.Voters()))
	}},
}

// put and look are operations of histories made by hand.
func put(call, end int64, i core.Instance, key string) model.Op {
	return model.Op{Call: call, Return: end, Update: command.Set{Key: key, Value: []byte(key)}, Instance: i}
}

func look(call, end int64, i core.Instance, key string, found bool) model.Op {
	return model.Op{Call: call, Return: end, Query: command.Exists{Key: key}, Answer: command.QueryResult{Found: found}, Instance: i}
}

// judged asks both judges, with a set of "a" chosen at 1 and one of "b" at 2.
func judged(ops ...model.Op) *oracle.Violation {
	return cluster.JudgeHistory(model.Checker{}, ops, oracle.ChosenValues(oracle.Set("a"), oracle.Set("b")).Order(), true)
}

var historyCases = []oracle.Case{
	{Flaw: "a view is served as another instance's", Play: func(flawed bool) *oracle.Violation {
		v := stateOf(oracle.Set("a"))
		return oracle.Shows(0, v, oracle.Pick(flawed, core.Instance(2), v.Applied()))
	}},
	{Flaw: "a process's weak reads go back", Play: func(flawed bool) *oracle.Violation {
		last := core.Instance(0)
		return oracle.FirstOf(cluster.NotBack(0, &last, 5), cluster.NotBack(0, &last, oracle.Pick(flawed, core.Instance(4), 5)))
	}},
	{Flaw: "a weak read of a state that never was", Play: func(flawed bool) *oracle.Violation {
		weak := look(0, 4, 1, "b", flawed)
		weak.Weak = true
		return cluster.JudgeHistory(model.Checker{}, []model.Op{weak}, oracle.ChosenValues(oracle.Set("a"), oracle.Set("b")).Order(), false)
	}},
	{Flaw: "a stale read", Play: func(flawed bool) *oracle.Violation {
		return judged(put(0, 4, 1, "a"), put(0, 4, 2, "b"), look(5, 6, oracle.Pick(flawed, core.Instance(1), 2), "b", !flawed))
	}},
	{Flaw: "a read that goes back in time", Play: func(flawed bool) *oracle.Violation {
		return judged(put(0, 9, 2, "b"), look(1, 2, 2, "b", true), look(3, 4, oracle.Pick(flawed, core.Instance(1), 2), "b", !flawed))
	}},
	{Flaw: "a success that was never chosen", Play: func(flawed bool) *oracle.Violation {
		return judged(put(0, 4, 2, oracle.Pick(flawed, "c", "b")), look(5, 6, 2, "c", false))
	}},
	{Flaw: "a value that nobody wrote", Play: func(flawed bool) *oracle.Violation {
		return judged(put(0, 4, 1, "a"), look(5, 6, 2, oracle.Pick(flawed, "c", "a"), true))
	}},
	{Flaw: "a wrong result of an update", Play: func(flawed bool) *oracle.Violation {
		op := model.Op{Call: 0, Return: 4, Update: command.Set{Key: "a", Value: []byte("a")}, Instance: 1}
		if flawed {
			op.Result = command.Failed(command.CodeNotFound, "a")
		}
		return judged(op)
	}},
}

var orderCases = []oracle.Case{
	{Flaw: "updates of one connection are executed in another order than they were sent", Play: func(flawed bool) *oracle.Violation {
		o := oracle.NewOrders()
		for k, key := range []string{"a", "b"} {
			o.Taken(command.Encode(command.Set{Key: key, Value: []byte(key)}), 1, uint32(k+1))
		}
		first, second := "a", "b"
		if flawed {
			first, second = second, first
		}
		return o.Judge(oracle.ChosenValues(oracle.Set(first), oracle.Set(second)).Order())
	}},
	{Flaw: "a read misses the update before it", Play: func(flawed bool) *oracle.Violation {
		p := new(oracle.Shown)
		return oracle.FirstOf(p.Next(false, 7), p.Next(true, oracle.Pick[core.Instance](flawed, 6, 7)))
	}},
	{Flaw: "a read sees the update behind it", Play: func(flawed bool) *oracle.Violation {
		p := new(oracle.Shown)
		return oracle.FirstOf(p.Next(true, 7), p.Next(false, oracle.Pick[core.Instance](flawed, 7, 8)))
	}},
}

var judgesCases = []oracle.Case{
	{Flaw: "an answer names an instance that it does not rest on", Play: func(flawed bool) *oracle.Violation {
		return judged(put(0, 4, oracle.Pick(flawed, core.Instance(1), 2), "b"))
	}},
	{Flaw: "the instances explain what no search does", Play: func(flawed bool) *oracle.Violation {
		return cluster.Agree(nil, oracle.Pick(flawed, errUnforeseen, nil)) // no history does that to sound judges
	}},
}

var livenessCases = []oracle.Case{
	{Flaw: "nothing commits any more", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		if flawed {
			for _, n := range s.Nodes {
				n.Gone, n.LeftOut = n != m, n != m
				if n != m {
					n.DieAs("for good", false)
				}
			}
		}
		s.Heal()
		s.RunUntil(s.Now + s.Lease(200))
		return s.Found()
	}},
	{Flaw: "a node does not come to the others' state", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		s.Writer(1, 20)
		s.Wait(20)
		s.Heal()
		if flawed {
			s.CutOff(s.Others(m)[0])
		}
		s.RunUntil(s.Now + s.Lease(200))
		return s.Found()
	}},
	{Flaw: "nothing commits in time, though the old master would soon have given up", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		s.Boot()
		s.Heal()
		s.Live.Until, s.Live.Misled = s.Now-1, cluster.Misleads(false, oracle.Pick(flawed, time.Second, 2*time.Second), time.Second)
		s.Live.Probe()
		return s.Found()
	}},
	{Flaw: "nothing commits in time, though nobody misled the cluster", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		s.Boot()
		s.Heal()
		s.Live.Until, s.Live.Misled = s.Now-1, !flawed
		s.Live.Probe()
		return s.Found()
	}},
	{Flaw: "a cluster at rest is told to stop, and doesn't", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		s.Boot()
		s.Heal()
		s.Wait(10*cluster.FarewellBound + 10)
		s.Live.Stopping = oracle.Pick(flawed, 1, s.Now)
		s.Live.WatchStop()
		return s.Found()
	}},
	{Flaw: "a process stops by itself", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		m.MayStop = !flawed
		m.Stopped(errUnforeseen)
		return s.Found()
	}},
}

var calmCases = []oracle.Case{
	{Flaw: "nodes go on standing for election", Play: func(flawed bool) *oracle.Violation {
		return rules.Restless(cluster.CalmStands+oracle.Pick[uint64](flawed, 1, 0), cluster.CalmStands)
	}},
	{Flaw: "nodes write much though none had to catch up, nor a master to propose again", Play: func(flawed bool) *oracle.Violation {
		c := cluster.Calm{Top: 5, Open: oracle.Pick[uint64](flawed, 0, 3)}
		return rules.Writing(10, c.MayWrite(5, 1))
	}},
	{Flaw: "nodes go on writing to their logs", Play: func(flawed bool) *oracle.Violation { return rules.Writing(oracle.Pick[uint64](flawed, 7, 6), 6) }},
	{Flaw: "nodes go on sending messages", Play: func(flawed bool) *oracle.Violation {
		return rules.Talkative(oracle.Pick[uint64](flawed, 101, 100), 100)
	}},
	{Flaw: "a master is driven out again and again", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		s.Boot()
		s.Heal()
		if flawed {
			for k := range int64(12) {
				s.Push(cluster.Event{At: s.Now + s.Lease(8+3*k), Kind: cluster.EvScript, Run: func() {
					if m := s.Serving(); m != nil {
						s.Give(m, cluster.HandOver(""), nil)
					}
				}})
			}
		}
		s.RunUntil(s.Now + s.Lease(200))
		return s.Found()
	}},
}

var refusalCases = []oracle.Case{
	{Flaw: "an operator's order has no answer, though all is at rest", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		if r := s.Give(m, cluster.CheckpointNow, nil); flawed {
			r.Order = func(*replica.Replica, core.Time, any) {} // it is lost
		}
		s.Wait(50)
		return m.Ignores()
	}},
	{Flaw: "a request is left without an answer", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		n := s.Nodes[0]
		n.Up = true
		n.Waiting = []*cluster.Request{{Taken: s.Lease(10)}}
		s.Now = s.Lease(10) + s.Lease(10)*cluster.Patience*21/20 + oracle.Pick[int64](flawed, 1, 0)
		return n.Overdue()
	}},
	{Flaw: "a request is left without an answer after a stop of its process", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		n := s.Nodes[0]
		n.Up, n.ResumedAt = true, s.Lease(oracle.Pick[int64](flawed, 11, 15))
		n.Waiting = []*cluster.Request{{Taken: s.Lease(10)}}
		s.Now = s.Lease(45)
		return n.Overdue()
	}},
	{Flaw: "a node that leads no more keeps a client waiting", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Taken: s.Now, Op: workload.Operation{Update: command.Nop{}}}}
		m.Led, m.LedUntil = false, s.Now
		s.Now += s.Lease(10)*21/20 + oracle.Pick[int64](flawed, 1, 0)
		return m.Overdue()
	}},
	{Flaw: "a node that doesn't lead lets a read wait", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Query: command.Get{}}}}
		m.Led, s.Now = !flawed, s.Now+s.Lease(20)
		return m.KeepsWaiting(m.Clk.At(s.Now))
	}},
	{Flaw: "a node that led until lately may lift its ballot for a read", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Query: command.Get{}}}}
		m.Led, s.Now = false, s.Now+s.Lease(20)
		m.LedUntil = s.Now - s.Lease(10)*oracle.Pick[int64](flawed, 2, 1)
		return m.KeepsWaiting(m.Clk.At(s.Now))
	}},
	{Flaw: "for a master whose machine and clock stood still, no time went by", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Query: command.Get{}}}}
		m.Led, m.LedUntil, m.ClockStopped, m.StoodFrom = false, s.Now, !flawed, s.Now
		s.Now += s.Lease(20)
		m.ClockGoesOn()
		return m.KeepsWaiting(m.Clk.At(s.Now))
	}},
	{Flaw: "a read that no turn has taken in yet", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Query: command.Get{}}}}
		if m.Led, s.Now = false, s.Now+s.Lease(20); !flawed {
			m.Aside = []cluster.Input{{Kind: cluster.InRead, Req: m.Waiting[0]}}
		}
		return m.KeepsWaiting(m.Clk.At(s.Now))
	}},
	{Flaw: "a node that doesn't lead lets an update wait", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		m.Waiting = []*cluster.Request{{Op: workload.Operation{Update: command.Nop{}}}}
		if m.Led, s.Now = false, s.Now+s.Lease(20); flawed { // it came after the last turn, and the next one hasn't looked
			m.Replica.Submit(replica.Request{Update: command.Encode(command.Nop{})})
		}
		return m.KeepsWaiting(m.Clk.At(s.Now))
	}},
	{Flaw: "an answer to a request that does not wait", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		r := &cluster.Request{Op: workload.Operation{Update: command.Nop{}}}
		if !flawed {
			m.Waiting = append(m.Waiting, r)
		}
		m.Answer(&replica.Response{Tag: r, Instance: 1, Result: command.Result{}})
		return s.Found()
	}},
	{Flaw: "a refusal that says nothing a client can go by", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		r := &cluster.Request{Op: workload.Operation{Update: command.Nop{}}}
		m.Waiting = append(m.Waiting, r)
		m.Answer(&replica.Response{Tag: r, Err: oracle.Pick(flawed, errUnforeseen, replica.ErrNotMaster)})
		return s.Found()
	}},
	{Flaw: "answers leave in another order than the requests came", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(1))
		p := &cluster.Pipe{Client: s.AddClient(), Node: s.Nodes[0]}
		for range 2 {
			p.Sent = append(p.Sent, &cluster.Request{Client: p.Client, Pipe: p, Op: workload.Operation{Update: command.Nop{}}, Outcome: cluster.Success})
		}
		p.Heard(p.Sent[oracle.Pick(flawed, 1, 0)])
		return s.Found()
	}},
	{Flaw: "an update is executed that was refused", Play: func(flawed bool) *oracle.Violation {
		s := oracle.NewSubmissions()
		a := command.Encode(command.Set{Key: "a", Value: []byte("a")})
		s.Taken(a)
		if flawed {
			s.Refused(a)
		}
		return s.Judge(oracle.ChosenValues(oracle.Set("a")).Order())
	}},
	{Flaw: "an update is executed twice", Play: func(flawed bool) *oracle.Violation {
		s := oracle.NewSubmissions()
		s.Taken(command.Encode(command.Set{Key: "a", Value: []byte("a")}))
		s.Taken(command.Encode(command.Set{Key: "b", Value: []byte("b")}))
		return s.Judge(oracle.ChosenValues(oracle.Set("a"), oracle.Set(oracle.Pick(flawed, "a", "b"))).Order())
	}},
	{Flaw: "an update is executed that nobody asked for", Play: func(flawed bool) *oracle.Violation {
		s := oracle.NewSubmissions()
		s.Taken(command.Encode(command.Set{Key: "a", Value: []byte("a")}))
		return s.Judge(oracle.ChosenValues(oracle.Set(oracle.Pick(flawed, "b", "a"))).Order())
	}},
}

var determinismCases = []oracle.Case{
	{Flaw: "one event comes at another time", Play: func(flawed bool) *oracle.Violation {
		o := config.Calm()
		o.Leases = 2
		first := New(1, o, choice.NewRandom(1)).Run()
		w := New(1, o, choice.NewRandom(1))
		if flawed {
			w.Push(cluster.Event{At: w.Now + 1, Kind: cluster.EvScript, Run: func() {}})
		}
		second := w.Run()
		return sameRun(&first, &second)
	}},
}

var boundsCases = []oracle.Case{
	{Flaw: "a segment is removed that a peer is being fed from", Play: func(flawed bool) *oracle.Violation {
		n := collapsed()
		last := n.Segments()[0]
		n.Asked(1, &core.Fetch{From: oracle.Pick(flawed, last.Top, last.Top+1)})
		n.Feeds(1, &core.Entries{Entries: []core.Entry{{Instance: n.Fed[1].Asked}}})
		return n.Removes(last.Number, n.W.Now+1)
	}},
	{Flaw: "a segment is removed that a peer was fed from last", Play: func(flawed bool) *oracle.Violation {
		n := collapsed()
		last := n.Segments()[0]
		n.Asked(1, &core.Fetch{From: last.Top})
		for i := range oracle.Pick[core.Instance](flawed, 1, 2) {
			n.Feeds(1, &core.Entries{Entries: []core.Entry{{Instance: last.Top + i}}})
		}
		return n.Removes(last.Number, n.W.Now+1)
	}},
	{Flaw: "a node at rest keeps a segment that nobody needs", Play: func(flawed bool) *oracle.Violation {
		s, m := hoarder()
		if flawed {
			s.Opts.Retain = 8 // it keeps more than it was told to
		}
		return oracle.FirstOf(s.Found(), m.Retains())
	}},
	{Flaw: "a log is kept for a peer that takes a snapshot", Play: func(flawed bool) *oracle.Violation {
		s, m := hoarder()
		s.Opts.Retain = 8
		m.Asked(1, &core.Fetch{From: 1})
		if flawed {
			m.OffersSnapshot(1)
		}
		return oracle.FirstOf(s.Found(), m.Retains())
	}},
	{Flaw: "a node at rest has changes that no checkpoint will have", Play: func(flawed bool) *oracle.Violation {
		s, m := unfrozen()
		if flawed {
			s.Now += 2 * int64(s.Opts.Lease) // and nothing happens
		} else {
			s.Wait(10)
		}
		m.Changes()
		return oracle.FirstOf(s.Found(), m.Freezes())
	}},
	{Flaw: "a change is a moment old when a rest ends", Play: func(flawed bool) *oracle.Violation {
		s, m := unfrozen()
		s.Now += int64(s.Opts.Lease) * oracle.Pick[int64](flawed, 3, 1) / 2
		return m.Freezes()
	}},
	{Flaw: "a promise too long for a frame", Play: func(flawed bool) *oracle.Violation {
		told := []core.Entry{{Instance: 1, Value: make(core.Value, 900)}, {Instance: 2, Value: make(core.Value, oracle.Pick(flawed, 31, 30))}}
		return rules.TooLong(&core.Envelope{Msg: &core.Promise{From: 1, Entries: told}}, 30)
	}},
	{Flaw: "an Accept too long for a frame", Play: func(flawed bool) *oracle.Violation {
		values := []core.Value{make(core.Value, 900), make(core.Value, oracle.Pick(flawed, 31, 30))}
		return rules.TooLong(&core.Envelope{Msg: &core.Accept{From: 1, Values: values}}, 30)
	}},
	{Flaw: "a process spins", Play: func(flawed bool) *oracle.Violation {
		return rules.Spinning(0, rules.MaxSpins+oracle.Pick(flawed, 1, 0))
	}},
	boundsCase("requests pile up", func(n *cluster.Node, flawed bool) {
		n.Waiting = make([]*cluster.Request, n.W.MayWait()+oracle.Pick(flawed, 1, 0))
	}),
	boundsCase("inputs pile up", func(n *cluster.Node, flawed bool) {
		n.Inbox = make([]cluster.Input, cluster.MaxInbox+oracle.Pick(flawed, 1, 0))
	}),
	boundsCase("jobs pile up", func(n *cluster.Node, flawed bool) {
		n.Jobs = make([]*cluster.RunningJob, cluster.MaxJobs+oracle.Pick(flawed, 1, 0))
	}),
	{Flaw: "two jobs sync the log", Play: func(flawed bool) *oracle.Violation {
		second := oracle.Pick(flawed, replica.JobSync, replica.JobApply)
		return cluster.Crowded(0, []*cluster.RunningJob{{Job: &replica.Job{Kind: replica.JobSync}}, {Job: &replica.Job{Kind: second}}})
	}},
	{Flaw: "a process that must end begins to sync its log", Play: func(flawed bool) *oracle.Violation {
		return rules.Ending(0, []*replica.Job{{Kind: oracle.Pick(flawed, replica.JobSync, replica.JobImport)}})
	}},
	{Flaw: "a log is looked after for ever", Play: func(flawed bool) *oracle.Violation {
		n := &cluster.Node{}
		n.Tended = oracle.Pick(flawed, cluster.MaxTended, cluster.MaxTended-1)
		return n.Tends(replica.JobMaintenance)
	}},
	{Flaw: "a store's file stays long", Play: func(flawed bool) *oracle.Violation { return rules.Bloated(0, oracle.Pick(flawed, 39, 38), 10, 4) }},
	{Flaw: "a store is moved together for ever", Play: func(flawed bool) *oracle.Violation {
		u := rules.Upkeep{Newest: 7, Slices: rules.MayWork(3) - 1, Pages: 3}
		return oracle.FirstOf(u.Sliced(0, 7, 3), u.Sliced(0, oracle.Pick[core.Instance](flawed, 7, 9), 3))
	}},
	{Flaw: "a process waits for the end of a job, and none is out", Play: func(flawed bool) *oracle.Violation { return rules.Endless(0, flawed) }},
	{Flaw: "a process waits for room in memory that is there", Play: func(flawed bool) *oracle.Violation { return rules.InVain(0, true, !flawed) }},
	{Flaw: "a log is kept for peers that it can't feed any more", Play: func(flawed bool) *oracle.Violation {
		return rules.Frees(0, replica.Status{Checkpoint: 50, OlderCheckpoint: 50, LogNeededFrom: oracle.Pick[core.Instance](flawed, 20, 51)})
	}},
	{Flaw: "a snapshot takes its place while something is applied", Play: func(flawed bool) *oracle.Violation {
		r := new(cluster.RunningJob)
		r.Beside[oracle.Pick(flawed, replica.JobApply, replica.JobRead)] = true
		return cluster.Replacing(0, r)
	}},
	{Flaw: "a file is left over", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(1))
		m := s.Boot()
		_, err := m.Disk.Create(cluster.LogDir + "/" + oracle.Pick(flawed, "leftover", "reserve"))
		must(err)
		return m.Tidy()
	}},
	{Flaw: "a part of a snapshot is left over, though no node that is left out has more", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(3))
		m := s.Boot()
		behind := s.Others(m)[0]
		s.CutOff(behind)
		s.Writer(1, 20)
		s.Wait(20)
		_, err := behind.Disk.Create(cluster.StorePath + ".part")
		must(err)
		m.LeftOut = !flawed
		return behind.Tidy()
	}},
}

func boundsCase(flaw string, fill func(*cluster.Node, bool)) oracle.Case {
	return oracle.Case{Flaw: flaw, Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(1))
		m := s.Boot()
		fill(m, flawed)
		return m.Bounded()
	}}
}

var panicCases = []oracle.Case{
	{Flaw: "a process panics", Play: func(flawed bool) *oracle.Violation {
		s := NewStage(StageOptions(1))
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
