package simtest

import (
	"flag"
	"net"
	"os"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

var outsideTheBubble = make(chan struct{})

// Each mistake ends the test with what is wrong, the line in question, and the way out. The processes of
// these tests mostly wait, beside each other.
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
		says    string // a regular expression
	}{
		"socket": {func(t *testing.T, _ *Cluster) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			_, _ = l.Accept()
		}, `blocks on a real socket:\s+IO wait:\s+\S+failure_test.go:\d+ .*Next: .*net.Pipe`},
		"mutex": {func(t *testing.T, c *Cluster) {
			var mu sync.Mutex
			k := c.Client()
			set := func() { mu.Lock(); defer mu.Unlock(); _ = k.Nop(t.Context()) }
			go set()
			set()
		}, `waits for a sync.Mutex.*:\s+sync.Mutex.Lock:\s+\S+failure_test.go:\d+ .*Its holder .*failure_test.go:\d+ .*Next: unlock`},
		"channel": {func(*testing.T, *Cluster) { <-outsideTheBubble }, `from outside the test:.*failure_test.go:\d+ .*Next: make it inside`},
		"spin": {func(t *testing.T, _ *Cluster) {
			for t.Context().Err() == nil {
			}
		}, `without waiting:.*failure_test.go:\d+ .*Next: let a loop`},
		"goroutine": {func(*testing.T, *Cluster) {
			go func() { select {} }()
		}, `left behind.*failure_test.go:\d+ .*Next: give them t.Context`},
		"client": {func(t *testing.T, c *Cluster) {
			own, _ := client.New(c.ClientConfig())
			require.NoError(t, own.Nop(t.Context()))
		}, `Next: close every client`},
		"endless": {func(*testing.T, *Cluster) { <-make(chan int) }, `not ended after 2m0s of virtual time:.*failure_test.go:\d+ .*Config.Timeout`},
		"panic":   {func(_ *testing.T, c *Cluster) { c.Kill(time.Second, "n7") }, `panic: simtest: no node is named "n7"; there are n0, n1, n2\s+\S+failure_test.go:\d+`},
		"fatal-in-check": {func(t *testing.T, c *Cluster) {
			c.Always(func(State) error { t.Fatal("my words"); return nil })
			_ = c.Client().Nop(t.Context())
		}, `^\s+failure_test.go:\d+: my words\s+Seed`},
		"panic-in-check": {func(_ *testing.T, c *Cluster) { c.Invariant(func(State) error { panic("my words") }) }, `panic: my words\s+\S+failure_test.go`},
		"client-in-check": {func(t *testing.T, c *Cluster) {
			k := c.Client()
			c.Always(func(State) error { return k.Nop(t.Context()) })
			_ = k.Nop(t.Context())
		}, `Next: let it read its State only`},
		"function": {func(t *testing.T, c *Cluster) {
			_, _ = c.Client().UserFunction(t.Context(), "counting", client.None)
			time.Sleep(time.Second)
		}, `has executed UserFunction\("counting", none\) with another outcome.*no clock`},
	} {
		tests.Go(func() {
			t.Run(name, func(t *testing.T) {
				if os.Getenv(failsVariable) != "" && name == "spin" {
					busyLimit = 200 * time.Millisecond
				}
				cfg := Config{Without: AllFaults, Timeout: 2 * time.Minute, Functions: command.Functions{"counting": counting}}
				assert.Regexp(t, "(?s)"+m.says+".*Replay it", failure(t, cfg, m.program))
			})
		})
	}
}

// A failure tells what happened and how to replay it. The replay says whether it is the same, and draws.
func TestAFailureIsReplayed(t *testing.T) {
	if os.Getenv(failsVariable) == "" {
		t.Setenv("XDG_CACHE_HOME", t.TempDir())
		t.Chdir(t.TempDir())
	}
	program := func(t *testing.T, c *Cluster) {
		k := c.Client()
		c.LoseNextAnswer(k)
		require.NoError(t, k.Set(t.Context(), "key", []byte(os.Getenv("VALUE"))))
	}
	report := failure(t, byHand, program)
	assert.Contains(t, report, `client 1 sends Set("key", ""), and never learns that it is executed`)
	assert.Contains(t, report, " -v -run '^TestAFailureIsReplayed$' github.com/openvstorage/arakoon-go/sim/simtest -simtest.seed=1\n")

	for name, value := range map[string]string{"simtest.seed": "1", "simtest.page": "true"} {
		defer flag.Set(name, flag.Lookup(name).DefValue)
		require.NoError(t, flag.Set(name, value))
	}
	assert.Contains(t, failure(t, byHand, program), "This replay took the same way")
	page, err := os.ReadFile("simtest-TestAFailureIsReplayed-1.html")
	require.NoError(t, err)
	assert.Contains(t, string(page), `"outcome":"unknown"`)

	t.Setenv("VALUE", "other")
	assert.Regexp(t, `took another way .*\n.*then: .*Set\("key", ""\).*\n.*now: .*Set\("key", "other"\)`, failure(t, byHand, program))
}
