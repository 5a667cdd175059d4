package client

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// All tests in this file run in virtual time.
const (
	leasePeriod  = 750 * time.Millisecond
	failoverTime = 810 * time.Millisecond
	// promptly is the time that the Client may add to a failover.
	promptly = 80 * time.Millisecond
)

func defaultTimeouts(cfg *Config) {
	cfg.DialTimeout = 0
	cfg.ProbeDelay = 0
	cfg.StallTimeout = 0
	cfg.ResponseTimeout = 0
}

// failoverTest runs test with three nodes and a Client that has written to and read from the master
// n0.
func failoverTest(t *testing.T, test func(*testing.T, *cluster, *Client)) {
	synctest.Test(t, func(t *testing.T) {
		nodes := newPipedCluster(t, "n0", "n1", "n2")
		c := nodes.client(defaultTimeouts, noPolls)
		require.NoError(t, c.Set(t.Context(), "k", []byte("v")))
		_, err := c.Get(t.Context(), "k")
		require.NoError(t, err)
		synctest.Wait()
		test(t, nodes, c)
	})
}

// failOver applies fault to n0 and makes n1 the master after the given time. It returns the time of
// the election.
func (c *cluster) failOver(after time.Duration, fault func(*fake)) time.Time {
	c.set(func() {
		fault(c.nodes[0])
		c.master = ""
	})
	time.AfterFunc(after, func() { c.set(func() { c.master = "n1" }) })
	return time.Now().Add(after)
}

func freeze(f *fake)    { f.frozen = true }
func partition(f *fake) { f.unreachable = true }

// isolate simulates a master that has lost its peers but not its clients. It responds to WHO_MASTER
// and holds all reads and updates.
func isolate(f *fake) {
	f.hook = func(r wire.Request) reaction { return reaction{stall: r.Op != wire.OpWhoMaster} }
}

func TestCallsLeaveASilentMasterOnceAnotherServes(t *testing.T) {
	faults := map[string]func(*fake){"frozen": freeze, "partitioned": partition, "isolated": isolate}
	for name, fault := range faults { // the cases are independent
		for _, after := range []time.Duration{failoverTime, 10 * time.Second} {
			t.Run(fmt.Sprint(name, "/", after), func(t *testing.T) {
				failoverTest(t, func(t *testing.T, nodes *cluster, c *Client) {
					elected := nodes.failOver(after, fault)
					// After StallTimeout, reads poll at longer intervals.
					slack := max(promptly, after/8)
					var calls sync.WaitGroup
					defer calls.Wait()
					const callers = 10
					for range callers {
						calls.Go(func() {
							_, err := c.Get(t.Context(), "k")
							assert.NoError(t, err)
							assert.WithinRange(t, time.Now(), elected, elected.Add(slack))
						})
						calls.Go(func() {
							time.Sleep(DefaultProbeDelay + time.Millisecond)
							assert.NoError(t, c.Set(t.Context(), "held back", nil))
							assert.WithinRange(t, time.Now(), elected, elected.Add(slack))
						})
					}
					require.ErrorIs(t, c.Set(t.Context(), "in flight", nil), ErrOutcomeUnknown)
					require.WithinRange(t, time.Now(), elected, elected.Add(DefaultProbeDelay+promptly))
					calls.Wait()
					require.Equal(t, 1+callers, nodes.executed(), "the update in flight must not be sent again")
				})
			})
		}
	}
}

func TestOnlyUnsentUpdatesAreRetriedOnTheNewMaster(t *testing.T) {
	failoverTest(t, func(t *testing.T, nodes *cluster, c *Client) {
		elected := nodes.failOver(failoverTime, freeze)
		var calls sync.WaitGroup
		// The node reads the first update, the second blocks the writer, and the third stays queued.
		for _, want := range []error{ErrOutcomeUnknown, ErrOutcomeUnknown, nil} {
			calls.Go(func() {
				assert.ErrorIs(t, c.Set(t.Context(), "k", nil), want)
				assert.WithinRange(t, time.Now(), elected, elected.Add(promptly))
			})
			synctest.Wait()
		}
		calls.Wait()
		require.Equal(t, 2, nodes.executed())
	})
}

func TestDialDoesNotWaitForAReplacedMaster(t *testing.T) {
	failoverTest(t, func(t *testing.T, nodes *cluster, c *Client) {
		c.directory.named("n0").drain()
		elected := nodes.failOver(failoverTime, partition)
		var calls sync.WaitGroup
		calls.Go(func() { assert.NoError(t, c.Set(t.Context(), "k", nil)) })
		_, err := c.UserFunction(t.Context(), "f", None) // dials a connection of its own
		require.ErrorIs(t, err, ErrUserFunction)
		calls.Wait()
		require.WithinRange(t, time.Now(), elected, elected.Add(promptly))
	})
}

func TestDiscoveryFindsANewMasterPromptly(t *testing.T) {
	refuse := func(f *fake) { f.hook = func(wire.Request) reaction { return reaction{close: true} } }
	faults := map[string]func(*fake){"frozen": freeze, "partitioned": partition, "killed": refuse}
	for name, fault := range faults { // the cases are independent
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := newPipedCluster(t, "n0", "n1", "n2")
				elected := nodes.failOver(failoverTime, fault)
				var calls sync.WaitGroup
				for range 10 {
					c := nodes.client(defaultTimeouts)
					calls.Go(func() { assert.NoError(t, c.Set(t.Context(), "k", nil)) })
				}
				calls.Wait()
				require.WithinRange(t, time.Now(), elected, elected.Add(promptly))
			})
		})
	}
}

func TestSlowMasterKeepsItsCalls(t *testing.T) {
	claim := wire.AppendOption(wire.AppendOK(nil), Some([]byte("n1")))
	tooMany := wire.AppendError(nil, command.CodeMaxConnections, wire.MsgTooMany)
	cases := []struct {
		name string
		// probeTime and probe are the master's delay and reaction for WHO_MASTER.
		probeTime time.Duration
		probe     reaction
		// other is the reaction of n1 to all requests.
		other reaction
	}{
		{name: "confirms its role"},
		{name: "confirms its role slowly", probeTime: 700 * time.Millisecond},
		{name: "does not respond to probes", probe: reaction{stall: true}},
		{name: "accepts no connections", probe: reaction{say: tooMany, close: true}, other: reaction{say: claim}},
		{name: "another node claims the role too", probeTime: 50 * time.Millisecond, other: reaction{say: claim}},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			failoverTest(t, func(t *testing.T, nodes *cluster, c *Client) {
				nodes.nodes[1].setHook(func(wire.Request) reaction { return tc.other })
				nodes.nodes[0].setHook(func(r wire.Request) reaction {
					if r.Op == wire.OpWhoMaster {
						time.Sleep(tc.probeTime)
						return tc.probe
					}
					time.Sleep(2 * time.Second)
					return reaction{}
				})
				began := time.Now()
				var calls sync.WaitGroup
				calls.Go(func() { assert.NoError(t, c.Set(t.Context(), "k", nil)) })
				_, err := c.Get(t.Context(), "k")
				require.NoError(t, err)
				calls.Wait()
				require.NoError(t, c.Set(t.Context(), "k", nil))
				require.Equal(t, 4*time.Second, time.Since(began))
			})
		})
	}
}

func TestResponsiveMasterIsNotProbed(t *testing.T) {
	failoverTest(t, func(t *testing.T, nodes *cluster, c *Client) {
		var probes atomic.Int32
		for _, f := range nodes.nodes {
			f.setHook(func(r wire.Request) reaction {
				if r.Op == wire.OpWhoMaster {
					probes.Add(1)
				}
				time.Sleep(DefaultProbeDelay / 2)
				return reaction{}
			})
		}
		var calls sync.WaitGroup
		for range 10 {
			calls.Go(func() { assert.NoError(t, c.Set(t.Context(), "k", nil)) })
		}
		calls.Wait()
		time.Sleep(time.Minute)
		require.Zero(t, probes.Load())
	})
}

func TestDropMasterKeepsWaitingForItsNode(t *testing.T) {
	failoverTest(t, func(t *testing.T, nodes *cluster, c *Client) {
		var drops atomic.Int32
		for _, f := range nodes.nodes {
			f.setHook(func(r wire.Request) reaction {
				if r.Op == wire.OpDropMaster {
					drops.Add(1)
					time.Sleep(2 * time.Second)
				}
				return reaction{}
			})
		}
		time.AfterFunc(failoverTime, func() { nodes.set(func() { nodes.master = "n1" }) })
		require.NoError(t, c.Admin().DropMaster(t.Context(), ""))
		require.EqualValues(t, 1, drops.Load())
	})
}

func TestLocalReadMovesToTheNextNode(t *testing.T) {
	refuse := func(code command.Code, message string) func(*fake) {
		return func(f *fake) {
			f.hook = func(wire.Request) reaction { return reaction{say: wire.AppendError(nil, code, message)} }
		}
	}
	cases := []struct {
		name  string
		fault func(*fake)
		takes time.Duration
	}{
		{"witness", refuse(command.CodeNotSupported, wire.MsgOnWitness), 0},
		{"unreadable", refuse(command.CodeInconsistentRead, "no view"), 0},
		{"frozen", freeze, 2 * DefaultProbeDelay},
		{"replaying", isolate, DefaultStallTimeout},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			failoverTest(t, func(t *testing.T, nodes *cluster, c *Client) {
				nodes.set(func() { tc.fault(nodes.nodes[2]) })
				c.localReadNode.Store(c.directory.named("n2"))
				began := time.Now()
				for _, opt := range []ReadOption{Local(), AtLeast(1)} {
					_, err := c.Get(t.Context(), "k", opt)
					require.NoError(t, err)
				}
				require.Equal(t, tc.takes, time.Since(began))
			})
		})
	}
}

func TestLocalReadAvoidsANodeThatMissedTheDeadline(t *testing.T) {
	failoverTest(t, func(t *testing.T, nodes *cluster, c *Client) {
		nodes.set(func() { isolate(nodes.nodes[2]) })
		c.localReadNode.Store(c.directory.named("n2"))
		for _, want := range []error{ErrUnavailable, nil} {
			ctx, cancel := context.WithTimeout(t.Context(), 1100*time.Millisecond)
			_, err := c.Get(ctx, "k", Local())
			cancel()
			require.ErrorIs(t, err, want)
		}
	})
}

func TestWatchLeavesAFrozenMasterButNotASlowNode(t *testing.T) {
	cases := []struct {
		name  string
		fault func(*fake)
		takes time.Duration
	}{
		{"frozen", freeze, failoverTime},
		{"slow", isolate, leasePeriod + DefaultDialTimeout},
	}
	for _, tc := range cases {
		t.Run(tc.name, func(t *testing.T) {
			failoverTest(t, func(t *testing.T, nodes *cluster, c *Client) {
				// Node i responds to a watch with a token for instance i+2, and then stays silent.
				for i, f := range nodes.nodes {
					message := watch.AppendPart(nil, watch.Part{Token: ResumeToken{Cluster: [16]byte{1}, Instance: uint64(i + 2)}})
					response := append(wire.AppendWatchHeader(nil, leasePeriod, len(message)), message...)
					f.setHook(func(r wire.Request) reaction {
						if r.Op != wire.OpWatch {
							return reaction{}
						}
						return reaction{say: response}
					})
					c.directory.named(f.name).suspected.Store(i > 0) // makes the watch start on n0
				}
				began := time.Now()
				for b, err := range c.Watch(t.Context(), "", ResumeToken{Cluster: [16]byte{1}, Instance: 1}) {
					require.NoError(t, err)
					if b.ResumeToken.Instance > 2 {
						break
					}
					nodes.failOver(failoverTime, tc.fault)
				}
				require.WithinRange(t, time.Now(), began.Add(tc.takes), began.Add(tc.takes+promptly))
			})
		})
	}
}
