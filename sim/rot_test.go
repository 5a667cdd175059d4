package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Runs in which disks lose durable bytes all the time, within the budget and beyond:
// the cluster comes through, or refuses, and every class is met.
func TestDisksThatRot(t *testing.T) {
	t.Parallel()
	var met config.FaultCounts
	for seed := uint64(1); seed <= 40; seed++ {
		o, err := config.ParseOptions(config.Calm(), "nodes=5,fault=1000000,rot=1000000,images=true,lease=200ms,leases=12,max-entries=16,freeze-entries=5,period=2,torn=300000,ops=40,"+
			"faults=power+flip+zeroed+unreadable+cut-short+file-lost+phantom+misdirected+swap+rollback,campaign="+config.Campaigns[seed%2])
		require.NoError(t, err)
		r := RunWith(seed, o)
		require.Nil(t, r.Failure, "seed %d with %s", seed, o)
		met.Add(r.Faults)
	}
	for _, f := range []config.Fault{config.FaultFlip, config.FaultZeroed, config.FaultUnreadable, config.FaultCutShort, config.FaultFileLost, config.FaultPhantom, config.FaultMisdirected,
		config.FaultSwap, config.FaultRollback, config.FaultOverdrawn, config.FaultRefused, config.FaultImage} {
		require.NotZero(t, met[f], "%v", f)
	}
}

// settled is a stage whose nodes have written something and are at rest.
func settled(t *testing.T) *Stage {
	t.Helper()
	s := NewStage(StageOptions(3))
	s.StartAll()
	n := s.Master(50)
	for range 6 {
		s.Write(n, nil)
		s.Wait(1)
	}
	s.Wait(30)
	require.True(t, s.OK(), s.Trouble)
	return s
}

// batches returns the newest segment of a node and its batches.
func batches(n *cluster.Node) (path string, list []oracle.Place) {
	segment := n.NewestSegment()
	return cluster.SegmentPath(segment), n.Ledger.Places[segment].List
}

// The budget knows what damage does to its node.
func TestHarmOfAWound(t *testing.T) {
	s := settled(t)
	n := s.Nodes[0]
	path, list := batches(n)
	mid, last := list[len(list)/2], list[len(list)-1]
	for name, c := range map[string]struct { // each on its own: order can't matter
		w    cluster.Wound
		want cluster.Harm
	}{
		"one copy of ID":         {cluster.Wound{Path: cluster.IdPath, Size: 1}, cluster.Harm{}},
		"ID gone":                {cluster.Wound{Path: cluster.IdPath, Gone: true}, cluster.Harm{Gap: cluster.GapRepair}},
		"one copy of the header": {cluster.Wound{Path: path, Off: 9, Size: 1}, cluster.Harm{}},
		"a batch in the middle":  {cluster.Wound{Path: path, Off: mid.Off + 9, Size: 1}, cluster.Harm{Gap: cluster.GapRecords}},
		"the last batch":         {cluster.Wound{Path: path, Off: last.Off + 9, Size: 1}, cluster.Harm{Hidden: true}},
		"the end":                {cluster.Wound{Path: path, Off: mid.Off, Short: true}, cluster.Harm{Hidden: true}},
		"a page of the store":    {cluster.Wound{Path: cluster.StorePath, Off: 3 * cluster.PageSize, Size: 1}, cluster.Harm{Gap: cluster.GapRepair}},
		"the word of the sync":   {cluster.Wound{Path: cluster.StorePath, Off: 2 * cluster.PageSize, Size: 1}, cluster.Harm{}},
	} {
		h := n.Judge(&c.w)
		require.Equal(t, c.want.Hidden, h.Hidden, name)
		require.Equal(t, c.want.Gap, h.Gap, name)
	}
}

// One of three nodes may be lost, and not two; nor one whose entries nobody else has.
func TestBudgetOfThree(t *testing.T) {
	s := settled(t)
	none := func(core.Instance) bool { return false }
	require.True(t, s.Budget.Recoverable(s.Nodes[0].Self(), s.Nodes[0], none))
	require.False(t, s.Budget.Recoverable(s.Nodes[0].Self()|s.Nodes[1].Self(), s.Nodes[0], none))
	for _, n := range s.Nodes[1:] {
		require.NoError(t, n.Disk.Lose(cluster.SegmentPath(n.NewestSegment())))
	}
	require.False(t, s.Budget.Recoverable(s.Nodes[0].Self(), s.Nodes[0], none), "only n0 has the log")
	require.True(t, s.Budget.Recoverable(0, s.Nodes[0], none))
	require.False(t, s.Budget.Recoverable(0, s.Nodes[0], func(i core.Instance) bool { return i == 2 }))
}

// Damage that isn't reported is found: exact-recovery looks at what a start would make of it.
func TestK10FiresOnDamageThatIsSwallowed(t *testing.T) {
	s := settled(t)
	n := s.Nodes[0]
	path, list := batches(n)
	mid, last := list[len(list)/2], list[len(list)-1]
	require.NoError(t, n.Disk.Damage(path, mid.Off+9, 1, func(b []byte) { b[0] ^= 1 }))
	n.Hurt, n.Ledger.Hurt = true, true
	fires(t, Recovers(n), "exact-recovery", "would never vote again") // for no damage is known that would excuse it
	n.Gap = cluster.GapRepair
	require.Nil(t, Recovers(n))
	require.NoError(t, n.Disk.CutShort(path, mid.Off)) // as if the rest had been taken for a torn tail
	require.Less(t, mid.Off, last.Off)
	fires(t, Recovers(n), "exact-recovery", "")
}

// What exact-recovery asks about damage leaves the node as it was: whole, and excused if it was.
func TestWhatIfLeavesNoTrace(t *testing.T) {
	n := settled(t).Nodes[0]
	n.Gap = cluster.GapReadmission
	require.Nil(t, startAfter(n, config.FaultFlip, &cluster.Wound{Path: cluster.IdPath, Size: 1}, func() byte { return 1 }))
	require.Equal(t, cluster.GapReadmission, n.Gap)
	require.False(t, n.Hurt || n.Ledger.Hurt)
	require.Nil(t, Recovers(n))
}

// A node that refuses its disk names file and next step.
func TestSilentRefusals(t *testing.T) {
	require.Equal(t, "which file it is about", cluster.Silent(disk.ErrIO))
	n := NewStage(StageOptions(1)).Nodes[0]
	n.Gap = cluster.GapRepair
	fires(t, n.MaySay(disk.ErrIO), "answer-in-time", "should say which file")
	n.Gap = cluster.NoGap
	fires(t, n.MaySay(disk.ErrIO), "liveness", "ended by itself")
}

// fires wants a violation of a check that says something.
func fires(t *testing.T, v *oracle.Violation, check, text string) {
	t.Helper()
	require.NotNil(t, v)
	require.Equal(t, check, v.Check, v.Text)
	require.Contains(t, v.Text, text)
}
