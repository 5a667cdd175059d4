package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// write sends updates through a client that is configured with only arakoon_0, until stop is
// called.
func (m *machines) write() (stop func() error) {
	c, err := client.New(client.Config{Cluster: "ricky", Nodes: []client.Node{{Name: "arakoon_0", Addresses: []string{m.here.Replace("192.168.1.10:4000")}}}})
	require.NoError(m.t, err)
	m.t.Cleanup(func() { _ = c.Close() })
	set := func() error {
		ctx, cancel := context.WithTimeout(context.Background(), nettest.Timeout)
		defer cancel()
		return c.Set(ctx, "k", nil)
	}
	ctx, cancel := context.WithCancel(m.t.Context())
	var writers errgroup.Group
	for range 4 {
		writers.Go(func() error {
			for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
				if err := set(); err != nil {
					return err
				}
			}
			return set()
		})
	}
	return func() error { cancel(); return writers.Wait() }
}

func TestMember_AClientKeepsWorkingWhileAllMachinesAreReplaced(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	original := shortCases(1, 0, 1, 2)
	replacements := shortCases(1, 3, 4, 5)
	incarnation := m.bootstrap(fileWithLease(steadyLease, "", original...), original...)
	m.boot(fileWithLease(steadyLease, incarnation, slices.Concat(original, replacements)...), replacements...)
	stop := m.write()
	for _, n := range original {
		if n == 2 { // a configuration file of which only one node remains
			assert.Regexp(t, `(?s)DIGEST\narakoon_2 .*\narakoon_3 .*\narakoon_4 .*arakoon_0 is not a member; .*arakoon_4 is missing`, m.awaitOutput("m10", "arakoon status", ""))
		}
		m.ok("m13", fmt.Sprintf("arakoon member replace arakoon_%d arakoon_%d", n, n+3))
		m.powerOff(machineOf(n))
	}
	require.NoError(t, stop())
}

// expectOnFirst runs an arakoon command on m10, and checks its exit code and a pattern in its output.
func (m *machines) expectOnFirst(code int, args, pattern string) {
	m.t.Helper()
	assert.Regexp(m.t, pattern, m.exits(code, "m10", "arakoon "+args), args)
}

// The cluster grows from one voter to two and shrinks to the second, with every possible refusal on
// the way.
func TestMember_Refusals(t *testing.T) {
	t.Parallel()
	m := newMachines(t)
	incarnation := m.bootstrap(fileWithLease(1, "", 0), 0)
	m.writeConfig(fileOf("", 0, 1, 2, 3, 4), 0)
	m.boot(fileOf(incarnation, 0, 1), 1)
	m.boot(fileOf("", 3, 4), 3)
	m.bootstrap(fileWithLease(1, "", 2), 2)
	expect := m.expectOnFirst
	expect(term.ExitFailure, "member add arakoon_2",
		"arakoon_2 belongs to another cluster, .* Next: stop it, .*"+strings.TrimSpace(incarnation))
	m.powerOff("m12")
	expect(term.ExitFailure, "member add arakoon_3",
		"could bootstrap a second cluster. Next: set "+strings.TrimSpace(incarnation))
	m.expires(term.ExitFailure, "m10", "arakoon member add arakoon_1 arakoon_4",
		"arakoon_4 does not respond at 192.168.1.14:4000 .*refused.* Next: .*arakoon server --node arakoon_4")
	expect(term.ExitUsage, "member add arakoon_9", "named arakoon_9. Next: run arakoon config node")
	expect(term.ExitUsage, "member add arakoon_1 arakoon_1", "listed twice")
	expect(term.ExitUsage, "member add arakoon_1 --cluster ricky --endpoints arakoon_0=192.168.1.10:4000", "pass --config")
	expect(term.ExitUsage, "member replace arakoon_0 arakoon_0", "arakoon install arakoon_0.bundle --update --start")
	expect(term.ExitUsage, "user list -o ini", "choose table")
	expect(term.ExitFailure, "member remove arakoon_1", "arakoon_1 is not a member. Next: arakoon status")
	expect(term.ExitFailure, "member replace arakoon_9 arakoon_1", "arakoon_9 is not a member. Next: arakoon status")
	expect(term.ExitFailure, "member promote arakoon_1", "Next: arakoon member add arakoon_1")
	expect(term.ExitFailure, "member remove arakoon_0", "the last voter: arakoon member replace")
	expect(term.ExitFailure, "member add --learner arakoon_1 arakoon_0",
		"(?s)arakoon_1 is a learner.*arakoon_0 is already a voter.*omit them when retrying.: arakoon_1")
	if !testing.Short() {
		testRefusalsWithoutASecondVoter(m, incarnation)
	}
}

// testRefusalsWithoutASecondVoter promotes the learner arakoon_1 and removes arakoon_0. Both changes
// are first requested while arakoon_1 is down.
func testRefusalsWithoutASecondVoter(m *machines, incarnation string) {
	expect := m.expectOnFirst
	m.powerOff("m11")
	m.expires(term.ExitUnknown, "m10", "arakoon member promote arakoon_1",
		`the change is not complete \(arakoon_1: .*do not shut down any machine`)
	m.boot(fileOf(incarnation, 0, 1), 1)
	m.awaitOutput("m10", "arakoon member list", "2 of 2 vote")
	m.awaitOutput("m10", "arakoon status", "arakoon_0 was started .* would let it bootstrap a second cluster")

	m.powerOff("m11")
	m.awaitOutput("m10", "arakoon node status arakoon_0 -o json", `"serving":false`)
	m.expires(term.ExitUnavailable, "m10", "arakoon member remove arakoon_1",
		`1 of 2 voters are available \(arakoon_1: unreachable\), but a membership change requires 2`)
	m.boot(fileOf(incarnation, 0, 1), 1)
	expect(term.ExitOK, "member remove arakoon_0 -o json", `"changing":false.*"members":\[\{"name":"arakoon_1".*"voters":1`)
	m.powerOff("m10")
	expect(term.ExitOK, "get colour", "green")
	expect(term.ExitFailure, "drop-master", "not supported for singletons")
}
