package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/sim/internal/choice"
	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/config"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
	"github.com/openvstorage/arakoon-go/sim/internal/stage"
)

// Disks lose durable bytes continuously, within the budget and beyond it. The cluster either
// recovers or refuses to serve, and every class of fault occurs.
func TestDiskCorruption(t *testing.T) {
	t.Parallel()
	var met config.FaultCounts
	wanted := []config.Fault{config.FaultFlip, config.FaultZeroed, config.FaultUnreadable, config.FaultTruncateFile,
		config.FaultFileLost, config.FaultLostWrite, config.FaultMisdirected, config.FaultSwap, config.FaultRollback,
		config.FaultOverBudget, config.FaultRefused, config.FaultImage}
	for seed := range seedsUntil(40, func() bool { return len(notInjected(&met, wanted)) == 0 }) {
		o, err := config.ParseOptions(config.FaultFree(), "nodes=5,fault=1000000,rot=1000000,images=true,lease=200ms,leases=12,max-entries=16,freeze-entries=5,period=2,torn=300000,ops=40,"+
			"faults=power+flip+zeroed+unreadable+cut-short+file-lost+phantom+misdirected+swap+rollback,campaign="+config.Campaigns[seed%2])
		require.NoError(t, err)
		r := RunWith(seed, o)
		require.Nil(t, r.Failure, "seed %d with %s", seed, o)
		met.Add(r.Faults)
	}
	require.Empty(t, notInjected(&met, wanted))
}

// Random runs damage the logs of so many voters that the others are no majority, and the cluster
// must recover nevertheless.
func TestDamageInSeveralLogs(t *testing.T) {
	t.Parallel()
	for _, nodes := range []string{"2", "3", "4"} {
		beyondSpare := 0
		for seed := range seedsUntil(20, func() bool { return beyondSpare > 0 }) {
			o, err := config.ParseOptions(config.FaultFree(), "nodes="+nodes+",fault=1000000,rot=1000000,images=true,lease=200ms,leases=8,max-entries=64,"+
				"freeze-entries=40,ops=20,torn=300000,faults=power+flip+zeroed+restart+kill-master+accepts+votes,campaign=recoverable")
			require.NoError(t, err)
			w := New(seed, o, choice.NewRandom(seed))
			require.Nil(t, w.Run().Failure, "seed %d with %s", seed, o)
			if !w.Budget.Viable(w.Budget.Unavailable()) {
				beyondSpare++
			}
		}
		require.NotZero(t, beyondSpare, "%s nodes", nodes)
	}
}

// settled returns a stage whose nodes have written some data and are idle.
func settled(t *testing.T) *stage.Stage {
	t.Helper()
	s := NewStage(stage.Options(3))
	s.StartAll()
	n := s.Master(50)
	for range 6 {
		s.Write(n, nil)
		s.Wait(1)
	}
	s.Wait(30)
	require.True(t, s.OK(), s.Problem)
	return s
}

// batches returns the newest segment of a node and its batches.
func batches(n *cluster.Node) (path string, list []oracle.Extent) {
	segment := n.NewestSegment()
	return cluster.SegmentPath(segment), n.Ledger.Extents[segment].List
}

// The budget accounts for the effect of damage on a node.
func TestImpactOfCorruption(t *testing.T) {
	s := settled(t)
	n := s.Nodes[0]
	path, list := batches(n)
	mid, last := list[len(list)/2], list[len(list)-1]
	for name, c := range map[string]struct { // the cases are independent
		w    cluster.Corruption
		want cluster.Impact
	}{
		"one copy of ID":         {cluster.Corruption{Path: cluster.IdPath, Size: 1}, cluster.Impact{}},
		"ID gone":                {cluster.Corruption{Path: cluster.IdPath, Deleted: true}, cluster.Impact{Exemption: cluster.ExemptNeedsRepair}},
		"one copy of the header": {cluster.Corruption{Path: path, Off: 9, Size: 1}, cluster.Impact{}},
		"a batch in the middle":  {cluster.Corruption{Path: path, Off: mid.Off + 9, Size: 1}, cluster.Impact{Exemption: cluster.ExemptLostRecords}},
		"the last batch":         {cluster.Corruption{Path: path, Off: last.Off + 9, Size: 1}, cluster.Impact{Undetectable: true}},
		"the end":                {cluster.Corruption{Path: path, Off: mid.Off, Truncated: true}, cluster.Impact{Undetectable: true}},
		"a page of the store":    {cluster.Corruption{Path: cluster.StorePath, Off: 3 * cluster.PageSize, Size: 1}, cluster.Impact{Exemption: cluster.ExemptNeedsRepair}},
		"the word of the sync":   {cluster.Corruption{Path: cluster.StorePath, Off: 2 * cluster.PageSize, Size: 1}, cluster.Impact{}},
	} {
		h := n.AssessImpact(&c.w)
		require.Equal(t, c.want.Undetectable, h.Undetectable, name)
		require.Equal(t, c.want.Exemption, h.Exemption, name)
	}
}

func TestCorruptionAffectsOnlyTheEntriesOfItsBatch(t *testing.T) {
	n := settled(t).Nodes[0]
	path, list := batches(n)
	list = slices.DeleteFunc(slices.Clone(list), func(p oracle.Extent) bool { return len(p.Entries) == 0 })
	last := list[len(list)-1]
	require.NoError(t, n.Disk.Damage(path, last.Off, 1, func(b []byte) { b[0] ^= 1 }))
	require.False(t, n.HasIntactEntry(last.MaxInstance(), core.MaxBallot))
	require.True(t, n.HasIntactEntry(list[0].Entries[0], core.MaxBallot))
	require.False(t, n.HasIntactEntry(list[0].Entries[0], list[0].Ballots[0]), "there is no entry in a lower ballot")
}

// A start ignores the record of a repair if it finds new damage before it, even in a batch without records.
func TestImpactOfCorruptionBeforeTheRecordOfARepair(t *testing.T) {
	s := settled(t)
	n := s.Nodes[0]
	path, list := batches(n)
	k := slices.IndexFunc(list, func(p oracle.Extent) bool { return p.Number > 0 && len(p.Entries) == 0 && !p.Other })
	flip := cluster.Corruption{Path: path, Off: list[k].Off + 9, Size: 1}
	list[k-1].Healed = true
	require.Equal(t, cluster.NotExempt, n.AssessImpact(&flip).Exemption)
	list[k+1].Healed = true
	require.Equal(t, cluster.ExemptLostRecords, n.AssessImpact(&flip).Exemption)
}

// One of three nodes may be lost, unless it has the only copy of an entry. Two nodes may not be
// lost.
func TestLossBudgetOfThreeNodes(t *testing.T) {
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

// The check exact-recovery detects unreported damage by simulating a restart.
func TestExactRecoveryDetectsUnreportedDamage(t *testing.T) {
	s := settled(t)
	checks := ChecksOf(s.World)
	n := s.Nodes[0]
	path, list := batches(n)
	mid, last := list[len(list)/2], list[len(list)-1]
	require.NoError(t, n.Disk.Damage(path, mid.Off+9, 1, func(b []byte) { b[0] ^= 1 }))
	n.MarkCorrupted(false)
	fires(t, checks.Recovery(n), "exact-recovery", "would never vote again") // no known damage excuses this
	n.Exemption = cluster.ExemptNeedsRepair
	require.Nil(t, checks.Recovery(n))
	require.NoError(t, n.Disk.CutShort(path, mid.Off)) // as if the rest had been treated as a torn tail
	require.Less(t, mid.Off, last.Off)
	fires(t, checks.Recovery(n), "exact-recovery", "")
}

// fires requires a violation of the given check whose message contains text.
func fires(t *testing.T, v *oracle.Violation, check, text string) {
	t.Helper()
	require.NotNil(t, v)
	require.Equal(t, check, v.Check, v.Text)
	require.Contains(t, v.Text, text)
}
