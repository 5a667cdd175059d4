//go:build e2e

package operators

import (
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

// This file lists everything that the search accepts, and where docs/reference/guarantees.md says so.

// These are the exclusions under which the ledger accepts the loss of an update.
const (
	majorityDestroyed      = "a majority of the copies was destroyed"
	olderCopyVotes         = "an older copy of a disk can form a majority with voters that lack the update"
	historyChosen          = "the operator had to choose between two histories"
	firstMemberUnreachable = "an empty node that lists only itself could not be called, and created a new cluster"
)

// exclusions maps each of them to its section of the guarantees.
var exclusions = map[string]string{
	majorityDestroyed:      "Durability",
	olderCopyVotes:         "Fault model",
	historyChosen:          "Conflicting histories",
	firstMemberUnreachable: "Identity of members",
}

// A difference is a situation in which a member serves with etcd, and deliberately does not with Arakoon.
type difference struct {
	reason  string
	section string // of the guarantees
	// The field after lists actions, of which the sequence must contain at least one.
	after []string
	// The field sign must match the output of arakoon status, or the end of the log of a member that does not
	// serve.
	sign *regexp.Regexp
	// lostVotes requires that the actions have left no majority that can vote.
	lostVotes bool
	// The field exclusion, if set, requires that the ledger has accepted a loss for that reason.
	exclusion string
	// The field moved requires that a member with an updated peer URL does not serve. Other members are excused only
	// if none serves, because they may need its vote.
	moved bool
}

const waitsSection = "Where etcd serves and Arakoon waits"

var wipes = []string{"wipe", "wipe-member", "lose"}

// tooFewVotes matches the output of arakoon status if the cluster waits for a majority, and for nothing else.
var tooFewVotes = regexp.MustCompile(`There is no master: \d of \d voters can vote`)

var differences = []difference{
	{
		reason:  "a new disk votes only after a majority has admitted it, whereas etcd lets it vote with what it has forgotten",
		section: waitsSection, after: append(wipes, "roll-back"), lostVotes: true,
		sign: tooFewVotes,
	},
	{
		reason:  "an empty first member that could not be called has created a cluster, and the others have no majority without it",
		section: "Identity of members", after: wipes, lostVotes: true,
		sign: regexp.MustCompile(`reports an incident: called by other cluster`),
	},
	{
		reason:  "a cluster whose disks are all lost is created again only by all of its initial members",
		section: waitsSection, after: wipes, lostVotes: true,
		sign: regexp.MustCompile(`the cluster has not been bootstrapped`),
	},
	{
		reason:  "an image from before the cluster was created again belongs to another cluster, whereas etcd gives both the same ID",
		section: waitsSection, after: []string{"roll-back"}, exclusion: majorityDestroyed,
		sign: regexp.MustCompile(`belong to different clusters, and each may hold data`),
	},
	{
		reason:  "a node whose flags share no address with its log may be a copy, and waits until the cluster has recorded its peer URL",
		section: waitsSection, after: []string{"roll-back"}, moved: true,
		sign: regexp.MustCompile(`no configured address matches the log`),
	},
	{
		reason:  "a disk that another one has replaced returns as a learner",
		section: "Identity of members", after: []string{"roll-back"},
		sign: regexp.MustCompile(`has no vote \(replaced disk\)`),
	},
	{
		reason:  "two histories stop the cluster, whereas etcd continues with a mixture or with one of them",
		section: "Conflicting histories", after: []string{"roll-back", "recover"},
		sign: regexp.MustCompile(`conflicting histories|It has yielded to another history|this node is fenced`),
	},
	{
		reason:  "a recovered cluster waits for a majority of its former voters, whereas --force-new-cluster removes them",
		section: "Clusters created from existing data", after: []string{"recover"},
		sign: regexp.MustCompile(`was recovered or restored, and waits`),
	},
	{
		reason:  "restored directories are converted only if all members have one, and never beside a running cluster",
		section: waitsSection, after: []string{"restore"},
		sign: regexp.MustCompile(`already runs in an Arakoon cluster|not restored from the same snapshot|converting etcd's data`),
	},
	{
		reason:  "an image from before the conversion holds a directory of etcd, which never joins the converted cluster",
		section: waitsSection, after: []string{"roll-back"},
		sign: regexp.MustCompile(`cannot convert etcd's data`),
	},
	{
		reason:  "a conversion cannot complete if a member loses its disk",
		section: waitsSection, after: []string{"convert"},
		sign: regexp.MustCompile(`is converting etcd's data, but this directory is empty|converting etcd's data: waiting|already runs in an Arakoon cluster`),
	},
}

// refusedByEtcd is the reason if the two clusters cannot be compared with respect to a machine. That is the removed one, or
// any other if the actions have left no majority without it, and arakoon status reports that. See waitsSection.
const refusedByEtcd = "etcd has refused to remove a member, because another one was unhealthy, and Arakoon has not"

// unhealthy matches the errors with which etcd's --strict-reconfig-check refuses a change.
var unhealthy = regexp.MustCompile(`etcdserver: unhealthy cluster|not enough started members`)

// These are the reasons for which a member's own directory keeps it out. See "Identity of members" and waitsSection.
const (
	removedDisk = "a removed disk never returns, and with etcd this directory was still empty when it was removed"
	ownCluster  = "an empty first member that could not be called has created a cluster, which never merges with the original one"
	keptName    = "a member keeps the name under which it has joined, whereas etcd accepts another one at each start"
)

// leftTheCluster matches the last line in the log of a node that has learned of its removal, and exits for that reason.
var leftTheCluster = regexp.MustCompile(`"msg":"node stopped"|was removed from the cluster`)

// whyBarred returns one of those reasons, or "". The argument log is the last line of the member's log.
func whyBarred(m *machine, d *disk, log string) string {
	switch {
	case d.removed && leftTheCluster.MatchString(log):
		return removedDisk
	case d.accidental:
		return ownCluster
	case m.firstName != "" && strings.Contains(log, fmt.Sprintf("belongs to node %q", m.firstName)):
		return keptName
	}
	return ""
}

// explain returns the reason why a machine serves only with etcd, or "" if that is a fault.
func (v *verdict) explain(machine string) string {
	lacksMajority := v.ours.LostVotes && tooFewVotes.MatchString(v.ours.Status)
	for i, a := range v.sequence.actions {
		differs := a.verb == "remove" && unhealthy.MatchString(v.etcd.Failed[i]) && v.ours.Failed[i] == ""
		if differs && (a.machines[0] == machine || lacksMajority) {
			return refusedByEtcd
		}
	}
	if reason := v.ours.Barred[machine]; reason != "" {
		return reason
	}
	signs := append(slices.Collect(maps.Values(v.ours.Idle)), v.ours.Status)
	for _, d := range differences {
		if v.allows(&d) && (!d.moved || v.awaitsMovedMember(machine)) && slices.ContainsFunc(signs, d.sign.MatchString) {
			return d.reason
		}
	}
	return ""
}

// allows reports whether the actions and their effects meet the conditions of a difference.
func (v *verdict) allows(d *difference) bool {
	excluded := d.exclusion == "" || slices.Contains(v.ours.Excluded, d.exclusion)
	return v.sequence.has(d.after...) && (v.ours.LostVotes || !d.lostVotes) && excluded
}

// awaitsMovedMember reports whether an idle machine has had its peer URL updated, or may need the vote of such a machine.
func (v *verdict) awaitsMovedMember(machine string) bool {
	return slices.ContainsFunc(v.sequence.actions, func(a action) bool {
		if a.verb != "update" {
			return false
		}
		_, isIdle := v.ours.Idle[a.machines[0]]
		return a.machines[0] == machine || isIdle && len(v.ours.Serving) == 0
	})
}

func TestEveryAcceptedCaseHasItsPlaceInTheGuarantees(t *testing.T) {
	page, err := os.ReadFile(harness.FromRoot(t, "docs/reference/guarantees.md"))
	require.NoError(t, err)
	hasSection := func(name string) bool { return strings.Contains(string(page), "## "+name+"\n") }
	for exclusion, section := range exclusions {
		require.True(t, hasSection(section), exclusion)
	}
	for _, d := range differences {
		require.True(t, hasSection(d.section), d.reason)
	}
}

// ledgerWithUpdate returns a ledger with the voters a, b and c, and an acknowledged update that the given ones have shown.
func ledgerWithUpdate(holders ...string) *ledger {
	l := newLedger()
	l.setVoters([]string{"a", "b", "c"}, true)
	u := l.newUpdate("a", "a")
	l.noteAcknowledged(u)
	for _, dir := range holders {
		l.noteLocalRead(dir, dir, keys{u.key: true})
	}
	return l
}

func TestTheLedgerExcusesALossOnlyForItsReasons(t *testing.T) {
	all := []string{"a", "b", "c"}
	for _, c := range []struct {
		name    string
		holders []string
		act     func(l *ledger)
		excuse  string // empty if the loss is a breach
	}{
		{"no action", all, func(*ledger) {}, ""},
		{"one disk", nil, func(l *ledger) { l.replace("a", &disk{}) }, ""},
		{"two disks", all, func(l *ledger) { l.replace("a", &disk{}); l.replace("b", &disk{}) }, majorityDestroyed},
		{"two disks, with a repair in between", all, func(l *ledger) {
			l.replace("a", &disk{})
			l.noteLocalRead("a", "a", l.state("b").holds)
			l.replace("b", &disk{})
		}, ""},
		{"the only voter, beside two removed disks", all[2:], func(l *ledger) {
			l.noteRemoval("a")
			l.noteRemoval("b")
			l.replace("c", &disk{})
		}, majorityDestroyed},
		{"one of two voters, beside a removed disk", all[2:], func(l *ledger) {
			l.noteRemoval("a")
			l.replace("c", &disk{})
		}, ""},
		{"an image beside two holders", all, func(l *ledger) { l.replace("a", &disk{outdated: true}) }, ""},
		{"an image beside one holder", all[:2], func(l *ledger) { l.replace("a", &disk{outdated: true}) }, olderCopyVotes},
		{"two images, of which one has since been removed", all, func(l *ledger) {
			l.setVoters([]string{"a", "b", "d"}, true)
			l.noteLocalRead("d", "d", l.state("b").holds)
			l.replace("a", &disk{outdated: true, voters: all})
			l.replace("c", &disk{outdated: true, voters: all})
		}, olderCopyVotes},
		{"one image that has since been removed, and one with the update", all, func(l *ledger) {
			l.setVoters([]string{"a", "b", "d"}, true)
			l.noteLocalRead("d", "d", l.state("b").holds)
			l.replace("a", &disk{outdated: true, voters: all, holds: l.state("b").holds})
			l.replace("c", &disk{outdated: true, voters: all})
		}, ""},
		{"a step of the advice", all, func(l *ledger) { l.forget("a"); l.forget("b") }, ""},
		{"a choice against an update that contradicts nothing", all, func(l *ledger) { l.keepOnly(keys{"other": true}) }, ""},
		{"a choice of a history that the update contradicts", all, func(l *ledger) {
			l.updates[0].contradicts = keys{"other": true}
			l.keepOnly(keys{"other": true})
		}, historyChosen},
		{"a choice among copies that have all lost the other update", all, func(l *ledger) {
			l.updates[0].contradicts = keys{"other": true}
			l.keepOnly(nil)
		}, ""},
		{"a choice for the update", all, func(l *ledger) { l.keepOnly(l.state("a").holds) }, ""},
		{"an unreachable empty node", all, func(l *ledger) { l.replace("c", &disk{}); l.noteUnreachable("c") }, firstMemberUnreachable},
		{"an unreachable node with data", all, func(l *ledger) { l.noteUnreachable("c") }, ""},
	} {
		l := ledgerWithUpdate(c.holders...)
		c.act(l)
		l.noteRead("c", "c", time.Now().Add(time.Second), keys{})
		require.Equal(t, c.excuse == "", l.breaches[lostUpdate] != "", c.name)
		require.Equal(t, c.excuse, strings.Join(slices.Collect(maps.Keys(l.excluded)), ", "), c.name)
	}
}

const noMajority = "There is no master: 1 of 3 voters can vote"

func TestOnlyAnUnfinishedConversionKeepsItsClusterInAnEmptiedDirectory(t *testing.T) {
	for _, c := range []struct {
		remainder disk
		breach    bool
	}{
		{disk{}, true},
		{disk{converting: true}, false},
		{disk{converting: true, foreign: true}, true},
	} {
		l := newLedger()
		u := l.newUpdate("a", "a")
		l.replace("a", &c.remainder)
		l.noteStart("a", true, false)
		l.noteLocalRead("a", "a", keys{u.key: true})
		require.Equal(t, c.breach, l.breaches[foreignData] != "", "%+v", c.remainder)
	}
}

func TestOnlyItsOwnUpdateKeepsAnUnreadDirectoryInItsCluster(t *testing.T) {
	for _, c := range []struct {
		held   []string // the machines through which the updates were sent
		breach bool
	}{
		{[]string{"a"}, false},
		{[]string{"ours"}, false},
		{[]string{"stranger"}, true},
		{[]string{"a", "ours"}, true},
	} {
		l := newLedger()
		l.noteStart("a", false, true)
		l.noteStart("stranger", false, false)
		held := keys{}
		for _, machine := range []string{"a", "ours", "stranger"} {
			if u := l.newUpdate(machine, machine); slices.Contains(c.held, machine) {
				held[u.key] = true
			}
		}
		l.noteStart("a", true, true)
		l.noteLocalRead("a", "a", held)
		require.Equal(t, c.breach, l.breaches[foreignData] != "", c.held)
	}
}

func TestOnlyAnOlderStateMayTakeARemovedMemberBack(t *testing.T) {
	for _, c := range []struct {
		actions string
		breach  bool
	}{
		{"copy remove roll-back start", false},
		{"copy remove start roll-back", false},
		{"copy remove start", true},
		{"remove copy roll-back start", true},
		{"copy roll-back start", true},
		{"copy remove roll-back remove start", true},
		{"copy remove roll-back start-for-another-cluster", true},
		{"copy remove start serve-alone roll-back", true},
		{"update remove recover start", false},
		{"remove update recover start", true},
	} {
		l := newLedger()
		u := l.newUpdate("a", "a")
		var image *disk
		actions := map[string]func(){
			"copy":                      func() { image = l.image("a") },
			"remove":                    func() { l.noteRemoval("d") },
			"roll-back":                 func() { l.noteOlderState(image.removals) },
			"update":                    func() { l.noteLocalRead("a", "a", keys{u.key: true, l.newUpdate("a", "a").key: true}) },
			"recover":                   func() { l.noteRecovery("a") },
			"start":                     func() { l.noteStart("d", true, false) },
			"start-for-another-cluster": func() { l.noteStart("d", false, false) },
			"serve-alone":               func() { l.noteLocalRead("d", "d", keys{l.newUpdate("d", "d").key: true}) },
		}
		for action := range strings.FieldsSeq(c.actions) {
			actions[action]()
		}
		l.noteLocalRead("d", "d", keys{u.key: true})
		require.Equal(t, c.breach, l.breaches[foreignData] != "", c.actions)
	}
}

func TestADifferenceNeedsItsActionAndItsSign(t *testing.T) {
	const accident = "a reports an incident: called by other cluster"
	const unrecorded = "no configured address matches the log"
	const twoClusters = "a and b belong to different clusters, and each may hold data that the other lacks"
	for _, c := range []struct {
		actions  string
		ours     outcome
		accepted bool
	}{
		{"wipe a; wipe b", outcome{Status: noMajority, LostVotes: true}, true},
		{"wipe a; wait; wipe b", outcome{Status: noMajority}, false},
		{"kill a; kill b", outcome{Status: noMajority, LostVotes: true}, false},
		{"wipe a; wipe b", outcome{Status: "The cluster is degraded", LostVotes: true}, false},
		{"wipe a", outcome{Status: "conflicting histories"}, false},
		{"wipe a; wipe b", outcome{Status: accident, LostVotes: true}, true},
		{"wipe a", outcome{Status: accident}, false},
		{"kill a; kill b", outcome{Status: accident, LostVotes: true}, false},
		{"wipe a; roll-back a", outcome{Status: twoClusters, Excluded: []string{majorityDestroyed}}, true},
		{"wipe a; roll-back a", outcome{Status: twoClusters}, false},
		{"wipe a; wipe b", outcome{Status: twoClusters, Excluded: []string{majorityDestroyed}}, false},
		{"update a; roll-back b", outcome{Status: unrecorded}, true},
		{"update a", outcome{Status: unrecorded}, false},
		{"roll-back a", outcome{Status: unrecorded}, false},
		{"update b; roll-back a", outcome{Idle: map[string]string{"b": unrecorded}}, true},
		{"update b; roll-back a", outcome{Idle: map[string]string{"b": unrecorded}, Serving: []string{"c"}}, false},
		{"update b; roll-back a", outcome{Idle: map[string]string{"c": unrecorded}}, false},
	} {
		v := verdict{sequence: sequence{actions: actions(c.actions)}, ours: c.ours}
		require.Equal(t, c.accepted, v.explain("a") != "", c.actions)
	}
}

func TestOnlyEtcdsCheckOfHealthExcusesARemovedMember(t *testing.T) {
	const refusal = "rpc error: code = Unavailable desc = etcdserver: unhealthy cluster"
	explain := func(machine string, etcd, ours map[int]string) string {
		v := verdict{sequence: sequence{actions: actions("kill a; remove b")}, etcd: outcome{Failed: etcd}, ours: outcome{Failed: ours}}
		return v.explain(machine)
	}
	require.Equal(t, refusedByEtcd, explain("b", map[int]string{1: refusal}, nil))
	require.Empty(t, explain("c", map[int]string{1: refusal}, nil))
	require.Empty(t, explain("b", map[int]string{1: "context deadline exceeded"}, nil))
	require.Empty(t, explain("b", map[int]string{1: refusal}, map[int]string{1: "no quorum"}))

	v := verdict{sequence: sequence{actions: actions("remove b; kill c")}, ours: outcome{Status: noMajority, LostVotes: true}}
	require.Empty(t, v.explain("c"))
	v.etcd.Failed = map[int]string{0: refusal}
	require.Equal(t, refusedByEtcd, v.explain("c"))
	v.ours = outcome{Status: "The cluster is degraded", LostVotes: true}
	require.Empty(t, v.explain("c"), "the cluster waits for something else")
	v.ours = outcome{Status: noMajority}
	require.Empty(t, v.explain("c"), "a majority should be able to vote")
}

func TestOnlyANewMemberMayStartWithAnotherToken(t *testing.T) {
	usual := settings{state: "existing", others: ",a=http://10.0.0.1:2380", dir: "b"}
	added := &machine{usual: usual, unseen: true}
	require.True(t, added.takesToken(usual))
	require.False(t, (&machine{usual: usual}).takesToken(usual), "it has shown data of the cluster")
	require.False(t, added.takesToken(settings{state: "new", others: usual.others, dir: usual.dir}), "it may create a cluster")
	require.False(t, added.takesToken(settings{state: usual.state, dir: usual.dir}), "it lists no peer")
	require.False(t, added.takesToken(settings{state: usual.state, others: usual.others, dir: "other"}), "it is an impostor")
}

func TestADirectoryIsBarredOnlyForItsReasons(t *testing.T) {
	l := ledgerWithUpdate("a", "b")
	l.noteRemoval("a")
	l.noteRemoval("c")
	const stopped = `{"level":"info","msg":"node stopped"}`
	require.Equal(t, removedDisk, whyBarred(&machine{}, l.state("a"), stopped))
	require.Empty(t, whyBarred(&machine{}, l.state("a"), "exit status 2"), "it has crashed")
	require.Empty(t, whyBarred(&machine{}, l.state("b"), stopped), "it was not removed")
	require.Empty(t, whyBarred(&machine{}, l.state("c"), stopped), "it was empty")
	l.replace("a", &disk{})
	require.Empty(t, whyBarred(&machine{}, l.state("a"), stopped), "it was emptied")

	l.noteUnreachable("a")
	require.Empty(t, whyBarred(&machine{}, l.state("a"), ""), "it has created no cluster")
	l.noteRead("a", "a", time.Now().Add(time.Second), keys{})
	require.Equal(t, ownCluster, whyBarred(&machine{}, l.state("a"), ""))

	const log = `ID belongs to node "e", but this process was started as node "d"`
	require.Equal(t, keptName, whyBarred(&machine{firstName: "e"}, &disk{}, log))
	require.Empty(t, whyBarred(&machine{}, &disk{}, log), "it had joined under its usual name")
	require.Empty(t, whyBarred(&machine{firstName: "e"}, &disk{}, "node stopped"))
}

func TestALossThatEtcdAvoidsFailsUnlessAMajorityWasDestroyed(t *testing.T) {
	for excuse := range exclusions {
		v := verdict{ours: outcome{Losses: []string{majorityDestroyed, excuse}}, etcd: outcome{Serving: []string{"a"}}}
		v.compare()
		require.Equal(t, excuse != majorityDestroyed, v.worst() == etcdKeepsMore, excuse)

		v.etcd.Losses = []string{excuse}
		v.compare()
		require.Empty(t, v.worst(), excuse)
	}
}
