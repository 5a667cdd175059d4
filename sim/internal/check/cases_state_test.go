package check

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// This file has the cases for the state of nodes: commit-is-chosen, applied-in-order, same-state,
// no-log-gap and locality.

// applyAll lets n0 execute values from instance 1 on, and returns the violations of the checks that
// observe this.
func applyAll(g *oracle.ChosenLog, instances []core.Instance, values ...core.Value) (order, chosen, same *oracle.Violation) {
	a := oracle.NewApplies(3, g)
	for k, i := range instances {
		o, c, s := a.Applied(0, i, values[k], [32]byte{byte(i)})
		order, chosen, same = oracle.Earlier(order, o), oracle.Earlier(chosen, c), oracle.Earlier(same, s)
	}
	return order, chosen, same
}

var stateCommitCases = []oracle.Case{
	{Flaw: "a value is executed before it is chosen", Run: func(flawed bool) *oracle.Violation {
		g := oracle.Pick(flawed, oracle.ThreeVoters(), oracle.ChosenValues(oracle.Set("a")))
		_, chosen, _ := applyAll(g, []core.Instance{1}, oracle.Set("a"))
		return chosen
	}},
	{Flaw: "another value is executed than the chosen one", Run: func(flawed bool) *oracle.Violation {
		_, chosen, _ := applyAll(oracle.ChosenValues(oracle.Set("a")), []core.Instance{1}, oracle.Pick(flawed, oracle.Set("b"), oracle.Set("a")))
		return chosen
	}},
}

var applyCases = []oracle.Case{
	{Flaw: "an instance is left out", Run: func(flawed bool) *oracle.Violation {
		order, _, _ := applyAll(oracle.ChosenValues(oracle.Set("a"), oracle.Set("b"), oracle.Set("c")), []core.Instance{1, oracle.Pick(flawed, core.Instance(3), 2)},
			oracle.Set("a"), oracle.Pick(flawed, oracle.Set("c"), oracle.Set("b")))
		return order
	}},
	{Flaw: "an instance is executed twice", Run: func(flawed bool) *oracle.Violation {
		order, _, _ := applyAll(oracle.ChosenValues(oracle.Set("a"), oracle.Set("b")), []core.Instance{1, oracle.Pick(flawed, core.Instance(1), 2)},
			oracle.Set("a"), oracle.Pick(flawed, oracle.Set("a"), oracle.Set("b")))
		return order
	}},
	{Flaw: "a restarted process goes on behind its state", Run: func(flawed bool) *oracle.Violation {
		a := oracle.NewApplies(3, oracle.ChosenValues(oracle.Set("a"), oracle.Set("b")))
		a.Recovered(0, oracle.Pick(flawed, core.Instance(0), 1))
		order, _, _ := a.Applied(0, 2, oracle.Set("b"), [32]byte{2})
		return order
	}},
}

// stateOf returns the state of a store after it has applied the values.
func stateOf(values ...core.Value) *kvstore.View {
	s := kvstore.New(kvstore.Options{})
	for k, v := range values {
		if _, err := core.ApplyValue(s, core.Instance(k+1), v, false); err != nil {
			panic(err)
		}
	}
	return s.View().(*kvstore.View)
}

// backUp takes a backup of the node, and returns the file and the last instance that it includes.
func backUp(n *cluster.Node) (file []byte, applied core.Instance) {
	s := stage.Of(n.W)
	open := func(r *replica.Replica, now core.Time, tag any) { r.OpenBackup(now, replica.BackupRequest{}, tag) }
	s.SendAdmin(n, open, func(r *cluster.Request) {
		backup := r.Applied.(*replica.Backup)
		defer backup.Close()
		var body bytes.Buffer
		header, err := kvstore.StreamBackup(backup, &body)
		if err != nil {
			panic(err)
		}
		file = append(header, body.Bytes()...)
	})
	s.Until("a backup", 100, func() bool { return file != nil })
	return file, n.Truth.Log.Prefix
}

var digestCases = []oracle.Case{
	{Flaw: "a backup is truncated", Run: func(flawed bool) *oracle.Violation {
		_, n := nodeWithWholeLog()
		file, applied := backUp(n)
		return inspect(n).checkBackupFile(oracle.Pick(flawed, file[:len(file)/2], file), applied, nil)
	}},
	{Flaw: "two apply chains at one instance", Run: func(flawed bool) *oracle.Violation {
		a := oracle.NewApplies(3, oracle.ChosenValues(oracle.Set("a")))
		_, _, first := a.Applied(0, 1, oracle.Set("a"), [32]byte{1})
		_, _, second := a.Applied(2, 1, oracle.Set("a"), [32]byte{oracle.Pick[byte](flawed, 2, 1)})
		return oracle.FirstOf(first, second)
	}},
	{Flaw: "a recovered state is not what the chosen values make", Run: func(flawed bool) *oracle.Violation {
		r := oracle.Reference{Log: oracle.ChosenValues(oracle.Set("a"), oracle.Set("b"), oracle.Set("c"))}
		return oracle.FirstOf(r.Matches("n0", stateOf(oracle.Set("a"))), r.Matches("n0", stateOf(oracle.Set("a"), oracle.Pick(flawed, oracle.Set("x"), oracle.Set("b")))))
	}},
	{Flaw: "two content digests at one freeze point", Run: func(flawed bool) *oracle.Violation {
		d := oracle.Digests{}
		mark := core.Digest{Instance: 7, Kind: core.DigestContent, Sum: [16]byte{1}}
		other := mark
		other.Sum[15] = oracle.Pick[byte](flawed, 1, 0)
		return oracle.FirstOf(d.Check(0, mark), d.Check(1, other))
	}},
	{Flaw: "a content digest is not what the chosen values make", Run: func(flawed bool) *oracle.Violation {
		g := oracle.ChosenValues(oracle.Set("a"))
		d := oracle.Digests{Reference: &oracle.Reference{Log: g}}
		v := stateOf(oracle.Pick(flawed, oracle.Set("b"), oracle.Set("a")))
		chain := v.Chain()
		content := (&oracle.Digests{Reference: &oracle.Reference{Log: oracle.ChosenValues(oracle.Pick(flawed, oracle.Set("b"), oracle.Set("a")))}}).Content(1)
		return oracle.FirstOf(d.Check(0, core.Digest{Instance: 1, Kind: core.DigestContent, Sum: content}),
			d.Check(0, core.Digest{Instance: 1, Kind: core.DigestChain, Sum: [16]byte(chain[:16])}))
	}},
	{Flaw: "two chains at one mark", Run: func(flawed bool) *oracle.Violation {
		d := oracle.Digests{}
		return oracle.FirstOf(d.Check(0, core.Digest{Instance: 7, Kind: core.DigestChain, Sum: [16]byte{1}}),
			d.Check(1, core.Digest{Instance: 7, Kind: core.DigestChain, Sum: [16]byte{oracle.Pick[byte](flawed, 2, 1)}}))
	}},
}

// logGapCases run a cluster that collapses its log as far as possible, and then remove data that a
// power loss must preserve.
var logGapCases = []oracle.Case{
	{Flaw: "the store is gone, and the log begins behind it", Run: func(flawed bool) *oracle.Violation {
		n := collapsed()
		d := n.DurableImage()
		if flawed {
			must(d.Remove(cluster.StorePath))
		}
		return checkImage(inspect(n), d)
	}},
	{Flaw: "a log goes on beside a snapshot as if there were none", Run: func(flawed bool) *oracle.Violation {
		return oracle.CheckSegmentAfterSnapshot(0, []oracle.Batch{{Number: 7}, {Header: !flawed}})
	}},
}

// collapsed returns a node whose log no longer begins at the first instance.
func collapsed() *cluster.Node {
	o := stage.Options(1)
	o.MaxEntries, o.FreezeEntries, o.Retain, o.Hold = 4, 5, 0, 1
	s := newStage(o)
	m := s.Boot()
	s.Writer(1, 0)
	s.Until("a collapsed log", 1000, func() bool { return s.Status(m).Log.Base > 20 })
	if !s.OK() {
		panic("sim: " + s.Problem)
	}
	return m
}

// nodeWithWholeLog returns an idle node that is configured to keep its whole log.
func nodeWithWholeLog() (*stage.Stage, *cluster.Node) {
	o := stage.Options(1)
	o.MaxEntries, o.FreezeEntries, o.Retain, o.Hold = 4, 5, 1<<30, 1
	s := newStage(o)
	m := s.Boot()
	s.WriteMany(60)
	s.Wait(40)
	return s, m
}

// nodeWithDirtyStore returns a node with changes that have waited for a freeze point for half a lease period.
func nodeWithDirtyStore() (*stage.Stage, *cluster.Node) {
	o := stage.Options(1)
	o.Period = 5
	s := newStage(o)
	m := s.Boot()
	s.WriteMany(3)
	inspect(m).recordDirty()
	return s, m
}

// whatIfCases simulate restarts that would misinterpret damage.
var whatIfCases = []oracle.Case{
	{Flaw: "a dispute is only in memory", Run: func(flawed bool) *oracle.Violation {
		return checkStoredFacts(0, []byte(oracle.Pick(flawed, "", "the disk")), [][]byte{[]byte("disk")})
	}},
	{Flaw: "one copy of ID is damaged, and a start recovers another promise", Run: func(flawed bool) *oracle.Violation {
		_, m := nodeWithWholeLog()
		m.Ledger.Hard.Promised.Round += oracle.Pick[uint64](flawed, 1, 0)
		return checkStartAfterDamage(inspect(m), config.FaultFlip, &cluster.Corruption{Path: cluster.IdPath, Size: 1}, func() byte { return 1 })
	}},
}

var localityCases = []oracle.Case{
	{Flaw: "a success that a datacentre holds nothing of", Run: func(flawed bool) *oracle.Violation {
		l, g := sites()
		return oracle.FirstOf(g.Record(0, 1, oracle.Ballot(1, 1), 10), g.Record(2, 1, oracle.Ballot(1, 1), 10),
			g.Record(oracle.Pick(flawed, core.Seat(2), 1), 1, oracle.Ballot(2, 1), 10), l.Acknowledged(0, 1))
	}},
	{Flaw: "an instance before it that a datacentre holds nothing of", Run: func(flawed bool) *oracle.Violation {
		l, g := sites()
		for i := core.Instance(1); i <= 2; i++ {
			for seat := range core.Seat(3) {
				if flawed && i == 1 && seat == 1 {
					continue
				}
				if v := g.Record(seat, i, oracle.Ballot(1, 1), 10); v != nil {
					return v
				}
			}
		}
		return l.Acknowledged(0, 2)
	}},
	{Flaw: "a waiver that no majority holds", Run: func(flawed bool) *oracle.Violation {
		l, g := sites()
		waive := core.WaiverValue(core.Waiver{Datacentre: "dc1", Waived: true})
		g.Note(2, oracle.DigestOf(waive), waive)
		finds := []*oracle.Violation{g.Record(0, 1, oracle.Ballot(1, 1), 10), g.Record(2, 1, oracle.Ballot(1, 1), 10), g.Record(0, 2, oracle.Ballot(1, 1), oracle.DigestOf(waive))}
		if !flawed {
			finds = append(finds, g.Record(2, 2, oracle.Ballot(1, 1), oracle.DigestOf(waive)))
		}
		return oracle.FirstOf(append(finds, l.Acknowledged(0, 1))...)
	}},
}

// sites returns the locality check for three voters in two datacentres: n0 and n2 in dc0, and n1 in
// dc1.
func sites() (*oracle.Locality, *oracle.ChosenLog) {
	o := &config.Options{Nodes: 3, Datacentres: 2, Rule: core.RuleLocality.String()}
	g := oracle.NewChosenLog(o.Voters())
	return &oracle.Locality{Log: g, Opts: o}, g
}

// keptCases remove the store of a node whose log no longer begins at the first instance.
var keptCases = []oracle.Case{
	{Flaw: "the log was cut, and no checkpoint has what was there", Run: func(flawed bool) *oracle.Violation {
		n := collapsed()
		n.Disk = n.DurableImage()
		if flawed {
			must(n.Disk.Lose(cluster.StorePath))
		}
		return checkChosenKept(inspect(n))
	}},
}

func TestLocalityExemptsWaivedDatacentres(t *testing.T) {
	l, g := sites()
	waive := core.WaiverValue(core.Waiver{Datacentre: "dc1", Waived: true})
	restore := core.WaiverValue(core.Waiver{Datacentre: "dc1"})
	put := func(i core.Instance, v core.Value, seats ...core.Seat) {
		for _, seat := range seats {
			g.Note(i, oracle.DigestOf(v), v)
			require.Nil(t, g.Record(seat, i, oracle.Ballot(1, 1), oracle.DigestOf(v)))
		}
	}
	put(1, core.Value("x"), 0, 2)
	put(2, waive, 0, 2)
	require.Nil(t, l.Acknowledged(0, 2))
	put(3, core.Value("y"), 0, 2)
	require.Nil(t, l.Acknowledged(0, 3))
	put(4, restore, 0, 2)
	put(5, core.Value("z"), 0, 2)
	v := l.Acknowledged(0, 5)
	require.NotNil(t, v)
	require.Contains(t, v.Text, "instance 4")
	l.Opts.Rule = "majority"
	require.Nil(t, l.Acknowledged(0, 5))
}
