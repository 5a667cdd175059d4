package recovery

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
)

func TestResume_CompletesOnlyARecoveryThatHasRenamedAFile(t *testing.T) {
	original := newCluster(t, "abc")[0]
	original.commit(set("k", "v"))
	original.checkpoint(1)
	discardedIntents := 0
	for operations, done := 0, false; !done; operations++ {
		a := original.clone()
		p := examine(t, optionsFor(a))
		a.log.FailAfter(operations)
		_, err := p.Execute(testTime, seeded(1))
		done = err == nil
		a.log.Crash()
		stores, err := a.store.List(".")
		require.NoError(t, err)
		renamed := slices.ContainsFunc(stores, func(name string) bool { return strings.Contains(name, ".aside-") })
		name, err := findIntent(a.files())
		require.NoError(t, err)

		pending, err := Pending(a.files())
		require.NoError(t, err)
		resumed, err := Resume(a.files(), a.random)
		require.NoError(t, err)
		require.Equal(t, pending, resumed)
		require.Equal(t, renamed && name != "", resumed != nil, "after %d operations", operations)
		if name != "" && !renamed {
			discardedIntents++
			require.Equal(t, contents(t, original.log), contents(t, a.log))
			require.Equal(t, contents(t, original.store), contents(t, a.store))
		}
	}
	require.Positive(t, discardedIntents)
}

func TestResultPermit_RefusesIfAnotherClusterWorks(t *testing.T) {
	a := newCluster(t, "abc")[0]
	a.commit(set("k", "v"))
	result := execute(t, optionsFor(a))
	old := oldCluster.String()
	voter := func(name string) Response { return Response{Node: name, Cluster: old, Votes: true, Majority: 2} }
	master := []Response{{Node: "b", Cluster: old, Serving: true}}
	require.NoError(t, result.Permit([]Response{voter("b"), voter("b"), {Node: "c"}}))
	require.ErrorContains(t, result.Permit([]Response{voter("b"), voter("c")}), "FENCES")
	require.ErrorContains(t, result.Permit(master), "FENCES")
	require.ErrorContains(t, examine(t, optionsFor(a)).Permit(master), "FENCES")
	require.ErrorContains(t, result.Permit([]Response{{Node: "b", Cluster: "12345678"}}), "a second one")
}

func TestUnstarted_HoldsOnlyUntilTheRecoveredNodeRunsOrIsDamaged(t *testing.T) {
	a := newCluster(t, "abc")[0]
	a.commit(set("k", "recovered-value"))
	a.checkpoint(1)
	require.Nil(t, examine(t, optionsFor(a)).Unstarted())
	result := execute(t, optionsFor(a))
	require.Equal(t, &Result{Genesis: result.Genesis, Suffix: result.Suffix, Others: result.Others}, examine(t, optionsFor(a)).Unstarted())

	damaged := a.clone()
	corrupt(t, damaged.store, "recovered-value")
	require.Nil(t, examine(t, optionsFor(damaged)).Unstarted())

	a.accept(2, 1<<40, true, set("k", "later"))
	require.Nil(t, examine(t, optionsFor(a)).Unstarted())

	a.store = simdisk.NewMem(0)
	_, err := Examine(optionsFor(a))
	require.ErrorContains(t, err, "the log holds only instances 2 to 2")
	require.ErrorContains(t, err, "*.aside-*")
}

func TestAhead_ListsTheMembersThatHaveAppliedMore(t *testing.T) {
	a := newCluster(t, "abcde")[0]
	a.commit(set("k", "v"))
	old := oldCluster.String()
	ahead := []Response{{Node: "b", Cluster: old, Applied: 2}, {Node: "c", Applied: 2}}
	others := []Response{{Node: "d", Cluster: old, Applied: 1}, {Node: "e", Cluster: core.Incarnation{1}.String(), Applied: 2}}
	require.Equal(t, ahead, examine(t, optionsFor(a)).Ahead(slices.Concat(ahead, others)))
}

func TestPlan_DistinguishesStoppedMembersByTheirBranch(t *testing.T) {
	a := newCluster(t, "abc")[0]
	a.commit(set("k", "v"))
	p := examine(t, optionsFor(a))
	stopped := func(cluster string, conflicts ...string) Response {
		return Response{Node: "b", Cluster: cluster, Applied: 2, Stopped: true, Branch: core.Branch{Commit: 2},
			Conflicts: conflicts}
	}
	old := oldCluster.String()
	otherMaster := stopped(old)
	otherMaster.Branch.Lineage = "\x01\x00\x00\x00\x00\x00\x00\x00tag!" // a barrier at instance 1
	for name, c := range map[string]struct {
		response Response
		conflict bool
	}{
		"a longer log of the same branch": {stopped(old, "c"), false},
		"another master":                  {otherMaster, true},
		"a conflict that the node found":  {stopped(old, "a"), true},
		"another recovery":                {stopped("12345678"), true},
	} {
		responses := []Response{c.response}
		require.NoError(t, p.Permit(responses), name)
		require.Equal(t, c.conflict, p.ConflictsWith(c.response), name)
		require.Equal(t, c.conflict, len(p.Ahead(responses)) == 0, name)
	}

	result := execute(t, optionsFor(a.clone()))
	learner := Response{Node: "c", Cluster: result.Genesis.Cluster.String(), Majority: 1}
	require.NoError(t, result.Permit([]Response{stopped("12345678"), learner}))
}

func TestExecute_TheNewClusterAwaitsAMajorityOfItsVoters(t *testing.T) {
	for name, c := range map[string]struct {
		voters  string
		edit    func(*Options)
		awaited uint8
	}{
		"one voter":    {"a", func(*Options) {}, 0},
		"two voters":   {"ab", func(*Options) {}, 1},
		"three voters": {"abc", func(*Options) {}, 1},
		"five voters":  {"abcde", func(*Options) {}, 2},
		"alone":        {"abc", func(o *Options) { o.Alone = true }, 0},
		"a clone with fewer voters": {"abcde", func(o *Options) {
			o.Clone = true
			o.Voters = []core.Member{{Name: "a"}, {Name: "x"}}
		}, 1},
	} {
		a := newCluster(t, c.voters)[0]
		a.commit(set("k", "v"))
		o := optionsFor(a)
		c.edit(&o)
		require.Equal(t, c.awaited, execute(t, o).Genesis.Awaited, name)
	}
}
