package simtest

import (
	"context"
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
		}, `wait for a sync.Mutex.*:\s+sync.Mutex.Lock:\s+\S+failure_test.go:\d+ .*the holder is among .*failure_test.go:\d+ .*unlock the mutex first`},
		"channel": {func(*testing.T, *Cluster) { <-outsideTheBubble }, `created outside the test function:.*failure_test.go:\d+ .*Next: create it inside`},
		"spin": {func(t *testing.T, _ *Cluster) {
			for t.Context().Err() == nil {
			}
		}, `busy loop.*failure_test.go:\d+ .*Next: .*must sleep`},
		"goroutine": {func(*testing.T, *Cluster) {
			go func() { select {} }()
		}, `goroutine leak.*failure_test.go:\d+ .*Next: pass them t.Context`},
		"client": {func(t *testing.T, c *Cluster) {
			own, _ := client.New(c.ClientConfig())
			require.NoError(t, own.Nop(t.Context()))
		}, `Next: close every client`},
		"endless": {func(*testing.T, *Cluster) { <-make(chan int) }, `possible deadlock: the test timed out after 2m0s of virtual time.*failure_test.go:\d+ .*Config.Timeout`},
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

// In each program, a lost response causes the failure of interest. Without that fault, the program fails later in
// another way, which the minimizer must not accept.
func TestAFailureIsMinimizedToTheSameFailure(t *testing.T) {
	var tests sync.WaitGroup
	defer tests.Wait()
	for name, bug := range map[string]struct {
		onError func(t *testing.T, k *client.Client)
		want    string // a regular expression
	}{
		"message": {func(t *testing.T, _ *client.Client) { t.Error("first") }, `failure_test.go:\d+: first`},
		"panic": {func(*testing.T, *client.Client) { go indexOutOfRange(nil) },
			`panic: runtime error: index out of range.*\n\s+\S+failure_test.go:\d+  simtest.indexOutOfRange\n(?s:.*)Set\("key", ""\)\n\s+= error`},
		"deadlock": {func(*testing.T, *client.Client) { joinWhileLocked() },
			`possible deadlock.*\n +sync.Mutex.Lock:\n.*joinWhileLocked.func1\n(?s:.*)most likely first\):\n +sync.WaitGroup.Wait:\n.*simtest.joinWhileLocked\n`},
		"busy-loop": {func(_ *testing.T, k *client.Client) { retryCanceledCall(k) },
			`busy loop.*\n.*\n.*simtest.retryCanceledCall\n(?s:.*)\(after \d\d+ identical calls since`},
	} {
		tests.Go(func() {
			t.Run(name, func(t *testing.T) {
				if os.Getenv(failsVariable) != "" {
					host.BusyLimit = 200 * time.Millisecond
					require.NoError(t, flag.Set("simtest.minimize", "8m")) // this is real time, and a busy machine has needed over a minute
				}
				report := failure(t, Config{Without: AllFaults &^ Connections}, func(t *testing.T, c *Cluster) {
					k := c.Client()
					for n := range 80 {
						time.Sleep(300 * time.Millisecond)
						if err := k.Set(t.Context(), "key", nil); err != nil && n >= 30 {
							bug.onError(t, k)
							time.Sleep(time.Second)
							break
						}
					}
					if !isTrial() && !t.Failed() {
						return // lets the test go on to a seed with the fault
					}
					t.Error("second")
				})
				_, minimized, _ := strings.Cut(report, "The seed still fails with 1 of its")
				assert.Regexp(t, bug.want, minimized)
				assert.Regexp(t, `-simtest.seed=\d+ -simtest.faults=[\w.]+\n`, minimized)
				assert.Less(t, strings.Count(minimized, "\n"), 100)
			})
		})
	}
}

func indexOutOfRange(empty []int) { empty[0]++ }

func joinWhileLocked() {
	var mu sync.Mutex
	var worker sync.WaitGroup
	mu.Lock()
	defer mu.Unlock()
	worker.Go(func() {
		mu.Lock()
		defer mu.Unlock()
	})
	worker.Wait()
}

func retryCanceledCall(k *client.Client) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	for {
		if _, err := k.Exists(ctx, "key"); err == nil {
			return
		}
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
	assert.Regexp(t, `diverged from .*\n.*earlier run: .*Set\("key", ""\).*\n.*later run: .*Set\("key", "other"\)`, failure(t, noRandomFaults, program))
}
