package advice

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/remedy"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

var update = flag.Bool("update", false, "rewrite testdata/texts.txt")

// table collects one line for each condition and its text.
type table struct{ strings.Builder }

// add writes the text, and for a message also its commands and any other form for etcd's flags.
func (b *table) add(condition, text any) {
	fmt.Fprintf(b, "%v => %v\n", condition, text)
	m, _ := text.(remedy.Message)
	if err, ok := text.(error); ok {
		m = remedy.Split(err)
	}
	if commands := m.Next.File.Commands; commands != nil {
		fmt.Fprintf(b, "\tcommands: %q\n", commands)
	}
	if flags := m.Next.Flags; flags.Text != m.Next.File.Text {
		fmt.Fprintf(b, "\twith etcd's flags: %s\n\tcommands: %q\n", flags.Text, flags.Commands)
	}
}

// Operators search logs and documents for these texts, so a change must be deliberate.
func TestTextsMatchTheTable(t *testing.T) {
	var b table
	b.addWaits(t)
	b.addObstacles(t)
	b.addErrors(t)
	b.addRepairs()
	b.addClocks()
	b.addHolds()
	b.addUnreadable()
	const path = "testdata/texts.txt"
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o644))
	}
	want, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, string(want), b.String())
}

// constantsOf reads the constants of a string type from the source, so that none can be forgotten here.
func constantsOf(t *testing.T, path, typeName string) (values []string) {
	source, err := os.ReadFile(path)
	require.NoError(t, err)
	for _, m := range regexp.MustCompile(typeName+` += "(.+?)"`).FindAllSubmatch(source, -1) {
		values = append(values, string(m[1]))
	}
	require.NotEmpty(t, values)
	return values
}

func (b *table) addWaits(t *testing.T) {
	require.Empty(t, Waiting(&replica.Status{}))
	st := replica.Status{Name: "n0", Undecided: &core.Undecided{Instance: 7}}
	st.Repair.Log.Damage = "DAMAGE"
	for _, reason := range constantsOf(t, "../../core/replica/wait.go", "WaitReason") {
		st.Wait = replica.Wait{Reason: replica.WaitReason(reason), Names: []string{"a", "b"}, Detail: "DETAIL",
			Bytes: 3 << 20, Count: 1, Successor: core.Incarnation{1}}
		require.NotEqual(t, reason, Waiting(&st).Problem, "the reason has no explanation")
		if st.Wait.Reason != replica.WaitExistingCluster { // only a configuration file has cluster_incarnation
			require.NotRegexp(t, `bundle|configuration file|--config|\[global\]`, Waiting(&st).For(true))
		}
		b.add(reason, Waiting(&st))
	}
	b.add("instance undecided, others may hold it", Undecided(&core.Undecided{Instance: 7, MayHold: []string{"a",
		"b"}}))
}

func (b *table) addObstacles(t *testing.T) {
	require.Empty(t, Obstacle(core.Obstacle{}))
	for _, kind := range constantsOf(t, "../../core/obstacle.go", "ObstacleKind") {
		o := core.Obstacle{Kind: core.ObstacleKind(kind), Node: "n1", Other: "n2", Datacentre: "west",
			Down: []string{"a", "b"}, Have: 1, Total: 4}
		require.NotEqual(t, kind, Obstacle(o), "the kind has no explanation")
		b.add(kind, Obstacle(o))

		refused := Explain(&replica.Refused{Reason: core.ReasonRefused, Text: kind, Obstacle: &o})
		require.EqualError(t, refused, Obstacle(o))
		require.True(t, replica.RefusedFor(refused, core.ReasonRefused))
	}
	o := &core.Obstacle{Kind: core.ObstacleNotResponding, Node: "n1", Applicant: "n1"}
	pending := Explain(&replica.Pending{Obstacle: o})
	require.ErrorAs(t, pending, new(*replica.Pending))
	b.add("pending vote", pending)
}

func (b *table) addErrors(t *testing.T) {
	require.NoError(t, Explain(nil))
	require.Same(t, io.EOF, Explain(io.EOF))
	for _, err := range []error{
		replica.ErrDiskFull, replica.ErrSizeLimit, replica.ErrRejected, replica.ErrHistoryKept, replica.ErrOldVersion, fmt.Errorf("%w: DETAIL",
			replica.ErrNotArchived),
		core.ErrNoDestination, core.ErrArchiverDeposed, core.ErrMembershipTooLarge,
		&replica.HandOverError{Successor: "n1"}, &replica.HandOverError{Successor: "n1", Master: "n2"},
	} {
		require.ErrorIs(t, Explain(err), err)
		b.add("error", Explain(err))
	}
}

func (b *table) addHolds() {
	const previous = core.Version - 1
	b.add("hold", Hold(previous, previous))
	b.add("hold, too late", Hold(previous, core.Version))
	b.add("hold, ended by a recovery", HoldAfterRecovery(0, previous))
}

func (b *table) addRepairs() {
	damaged := replica.FileStatus{Damage: "DAMAGE", Failure: "FAILURE"}
	lost := replica.FileStatus{Damage: "DAMAGE", Lost: true}
	for _, c := range []struct {
		name   string
		repair replica.RepairStatus
	}{
		{"failed attempts", replica.RepairStatus{Log: damaged, Store: damaged}},
		{"failing", replica.RepairStatus{Store: replica.FileStatus{Damage: "DAMAGE", Failure: "FAILURE", Failing: true}, Stuck: true}},
		{"lost log", replica.RepairStatus{Log: lost}},
		{"no peer", replica.RepairStatus{Store: damaged, NeedsSnapshot: true, Stuck: true}},
		{"no intact peer", replica.RepairStatus{Store: lost, NeedsSnapshot: true, Stuck: true, Refusals: 2}},
		{"awaiting", replica.RepairStatus{Store: damaged, NeedsSnapshot: true, Sources: []string{"a", "b"}}},
		{"fetching", replica.RepairStatus{Store: lost, NeedsSnapshot: true, FetchingFrom: "a"}},
	} {
		b.add("repair, "+c.name, Repair(&replica.Status{Name: "n0", Repair: c.repair}))
	}
}

func (b *table) addClocks() {
	for _, s := range []replica.ClockStatus{
		{Skew: time.Hour},
		{Skew: -time.Hour},
		{Skew: -time.Hour, OnlyVoter: true},
		{Skew: time.Hour, OnlyVoter: true},
	} {
		b.add(fmt.Sprintf("clock, only voter %t", s.OnlyVoter), Clock(&s))
	}
}

func (b *table) addUnreadable() {
	for _, c := range []struct {
		name string
		node UnreadableNode
	}{
		{"other branch", UnreadableNode{OtherBranch: true}},
		{"alone", UnreadableNode{Alone: true, NoMajority: true, ConfigFile: "FILE"}},
		{"alone and embedded", UnreadableNode{Alone: true}},
		{"no majority, missing file", UnreadableNode{NoMajority: true, Damage: tlog.ErrMissing}},
		{"other reason", UnreadableNode{ConfigFile: "FILE"}},
	} {
		c.node.Name = "n0"
		c.node.Reason = errors.New("REASON")
		b.add("unreadable, "+c.name, Unreadable(c.node))
	}
}

func TestNotVoter_ANodeThatIsCatchingUpIsNotAdvisedToLeave(t *testing.T) {
	st := replica.Status{Name: "a", Role: core.RoleLearner, HighestKnownCommit: 100}
	require.Contains(t, NotVoter(&st).String(), "wait until it has caught up")
	st.Commit = 100
	require.Contains(t, NotVoter(&st).String(), "arakoon member add a")
}
