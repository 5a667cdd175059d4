package simtest

import (
	"flag"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

var outsideTheBubble = make(chan struct{})

// Each mistake fails the test with the cause, the source line and a suggested fix. The subtests run
// concurrently, because their child processes spend most of their time waiting.
func TestMistakesAreExplained(t *testing.T) {
	calls := 0
	counting := func(command.Tx, command.Option) (command.Option, error) {
		calls++
		return command.Some([]byte(strconv.Itoa(calls))), nil
	}
	var tests sync.WaitGroup
	defer tests.Wait()
	for name, m := range map[string]struct {
		program func(*testing.T, *Cluster)
		want    string // a regular expression
	}{
		"socket": {func(t *testing.T, _ *Cluster) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			_, _ = l.Accept()
		}, `blocked on a real socket:\s+IO wait:\s+\S+failure_test.go:\d+ .*Next: .*net.Pipe`},
		"mutex": {func(t *testing.T, c *Cluster) {
			var mu sync.Mutex
			k := c.Client()
			set := func() { mu.Lock(); defer mu.Unlock(); _ = k.Nop(t.Context()) }
			go set()
			set()
		}, `blocked on a sync.Mutex.*:\s+sync.Mutex.Lock:\s+\S+failure_test.go:\d+ .*The lock is held by .*failure_test.go:\d+ .*Next: unlock`},
		"channel": {func(*testing.T, *Cluster) { <-outsideTheBubble }, `created outside the test function:.*failure_test.go:\d+ .*Next: create it inside`},
		"spin": {func(t *testing.T, _ *Cluster) {
			for t.Context().Err() == nil {
			}
		}, `without blocking:.*failure_test.go:\d+ .*Next: call time.Sleep`},
		"goroutine": {func(*testing.T, *Cluster) {
			go func() { select {} }()
		}, `goroutine leak.*failure_test.go:\d+ .*Next: pass them t.Context`},
		"client": {func(t *testing.T, c *Cluster) {
			own, _ := client.New(c.ClientConfig())
			require.NoError(t, own.Nop(t.Context()))
		}, `Next: close every client`},
		"endless": {func(*testing.T, *Cluster) { <-make(chan int) }, `timed out after 2m0s of virtual time\..*failure_test.go:\d+ .*Config.Timeout`},
		"panic":   {func(_ *testing.T, c *Cluster) { c.Kill(time.Second, "n7") }, `panic: simtest: unknown node "n7" \(the nodes are n0, n1, n2\)\s+\S+failure_test.go:\d+`},
		"fatal-in-check": {func(t *testing.T, c *Cluster) {
			c.Always(func(State) error { t.Fatal("my words"); return nil })
			_ = c.Client().Nop(t.Context())
		}, `^\s+failure_test.go:\d+: my words\s+Seed`},
		"panic-in-check": {func(_ *testing.T, c *Cluster) { c.Invariant(func(State) error { panic("my words") }) }, `panic: my words\s+\S+failure_test.go`},
		"client-in-check": {func(t *testing.T, c *Cluster) {
			k := c.Client()
			c.Always(func(State) error { return k.Nop(t.Context()) })
			_ = k.Nop(t.Context())
		}, `Next: change the check so that it only reads its State`},
		"function": {func(t *testing.T, c *Cluster) {
			_, _ = c.Client().UserFunction(t.Context(), "counting", client.None)
			time.Sleep(time.Second)
		}, `executing UserFunction\("counting", none\) produced a different result on n\d.*not on the clock`},
	} {
		tests.Go(func() {
			t.Run(name, func(t *testing.T) {
				if os.Getenv(failsVariable) != "" && name == "spin" {
					host.BusyLimit = 200 * time.Millisecond
				}
				cfg := Config{Without: AllFaults, Timeout: 2 * time.Minute, Functions: command.Functions{"counting": counting}}
				assert.Regexp(t, "(?s)"+m.want+".*To replay this seed", failure(t, cfg, m.program))
			})
		})
	}
}

// t.Fatal skips the rest of the program, which would have stopped its goroutines.
func TestFailsAcceptsALeakThatFollowsAFailure(t *testing.T) {
	report := Fails(t, noRandomFaults, func(t *testing.T, _ *Cluster) {
		stop := make(chan struct{})
		go func() { <-stop }()
		require.Equal(t, "expected", "actual")
		close(stop)
	})
	assert.Regexp(t, `(?s)Not equal.*After this failure, the seed did not end cleanly: goroutine leak.*To replay this seed`, report)
}

// A failure report shows the events and the replay command. The replay reports divergence and writes a timeline.
func TestAFailureIsReplayed(t *testing.T) {
	if os.Getenv(failsVariable) == "" {
		t.Setenv("XDG_CACHE_HOME", t.TempDir())
		t.Chdir(t.TempDir())
	}
	program := func(t *testing.T, c *Cluster) {
		k := c.Client()
		c.LoseNextResponse(k)
		require.NoError(t, k.Set(t.Context(), "key", []byte(os.Getenv("VALUE"))))
	}
	report := failure(t, noRandomFaults, program)
	assert.Regexp(t, `call 1, client 1, failure_test.go:\d+: Set\("key", ""\)\n.*\n\s+\^ UNKNOWN OUTCOME: The update took effect`, report)
	assert.Equal(t, testing.Short(), strings.Contains(report, " -short "))
	assert.Contains(t, report, " -v -run '^TestAFailureIsReplayed$' github.com/openvstorage/arakoon-go/sim/simtest -simtest.seed=1\n")

	flags := map[string]string{"simtest.seed": "1", "simtest.page": "true", "simtest.dir": "new/pages"}
	for name, value := range flags {
		defer flag.Set(name, flag.Lookup(name).DefValue)
		require.NoError(t, flag.Set(name, value))
	}
	assert.Contains(t, failure(t, noRandomFaults, program), "This replay is identical")
	page, err := os.ReadFile("new/pages/simtest-TestAFailureIsReplayed-1.html")
	require.NoError(t, err)
	assert.Contains(t, string(page), `"outcome":"unknown"`)

	t.Setenv("VALUE", "other")
	assert.Regexp(t, `diverged from .*\n.*earlier run: .*Set\("key", ""\).*\n.*this run: .*Set\("key", "other"\)`, failure(t, noRandomFaults, program))
}
