package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// follower takes the batches of a watch one by one.
type follower struct {
	client.Copy
	t    *testing.T
	pull func() (client.Batch, error, bool)
	stop func()
}

func follow(t *testing.T, c *client.Client, prefix string, from client.ResumeToken) *follower {
	f := &follower{t: t}
	f.pull, f.stop = iter.Pull2(c.Watch(testContext(t), prefix, from))
	t.Cleanup(f.stop)
	return f
}

// next describes the next batch that contains more than a resume token, or the error that occurs
// instead.
func (f *follower) next() string {
	for {
		b, err, _ := f.pull()
		if err != nil {
			return err.Error()
		}
		f.Apply(b)
		var words []string
		if b.Reset {
			words = append(words, "reset")
		}
		for _, c := range b.Changes {
			words = append(words, strings.TrimSpace(fmt.Sprintf("%v %s %.8s", c.Kind, c.Key, c.Value)))
		}
		if len(words) > 0 {
			return strings.Join(words, ", ")
		}
	}
}

// Limit: Length of a watched prefix
func TestWatch_SendsTheContentAndThenTheChanges(t *testing.T) {
	t.Parallel()
	tr, ctx := newTrio(t, 1, nil), testContext(t)
	c := tr.client
	require.NoError(t, c.Set(ctx, "p/a", []byte("1")))
	f := follow(t, c, "p/", client.ResumeToken{})
	require.Equal(t, "reset, set p/a 1", f.next())
	start := f.ResumeToken

	_, err := c.TestAndSet(ctx, "p/a", command.Some([]byte("no")), command.None)
	require.NoError(t, err)
	require.NoError(t, c.Set(ctx, "other", nil))
	large := bytes.Repeat([]byte("x"), 300<<10)
	require.NoError(t, c.Apply(ctx, new(client.Sequence).Set("p/b", large).DeletePrefix("p")))
	require.Equal(t, "delete-prefix p/, set p/b xxxxxxxx", f.next())
	require.Equal(t, map[string][]byte{"p/b": large}, f.Entries)

	require.Equal(t, "delete-prefix p/, set p/b xxxxxxxx", follow(t, c, "p/", start).next())
	require.Equal(t, "reset, set p/b xxxxxxxx", follow(t, c, "p/", client.ResumeToken{Cluster: [16]byte{1}, Instance: 1 << 40}).next())
	require.Contains(t, follow(t, c, "p/", client.ResumeToken{Cluster: start.Cluster, Instance: 1 << 40}).next(), "which the cluster has not reached")
	require.Contains(t, follow(t, c, strings.Repeat("p", 5000), client.ResumeToken{}).next(), "must not exceed 4096 bytes")
}

func TestWatch_SendsAResumeTokenThoughNothingChanges(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, withBriefLease) // the node sends a token twice per lease period
	f := follow(t, tr.client, "", client.ResumeToken{})
	require.Equal(t, "reset", f.next())
	for range 2 {
		idle, err, _ := f.pull()
		require.NoError(t, err)
		require.Empty(t, idle.Changes)
	}
}

func TestWatch_ResumesOnAnotherNodeAndEndsWithoutAMaster(t *testing.T) {
	t.Parallel()
	tr, ctx := newTrio(t, 3, withBriefLease), testContext(t) // a watcher's timer runs in real time
	f := follow(t, tr.client, "key", client.ResumeToken{})
	require.Equal(t, "reset", f.next())
	watchers := func(i int) int { return tr.servers[i].native.WatchStats().Watchers }
	// On a busy machine, a node may lose contact with the master and end the watch early.
	serving := max(slices.IndexFunc([]int{0, 1, 2}, func(i int) bool { return watchers(i) > 0 }), 0)
	tr.stop(serving)
	nettest.Eventually(t, "an update", func() bool { return tr.client.Confirm(ctx, "key1", []byte("v")) == nil })
	require.Equal(t, "set key1 v", f.next())

	last := (serving + 1) % 3
	if watchers(last) == 0 {
		last = (serving + 2) % 3
	}
	tr.stop(3 - serving - last)
	s := tr.servers[last]
	nettest.Eventually(t, "the end of the watch", func() bool {
		return watchers(last) == 0 && s.Clock() >= s.Reads().Freshness().Until
	})
	raw := nettest.Connect(t, s.ClientAddrs()[0])
	raw.Send(wire.AppendWatch(nil, "", ""))
	require.ErrorContains(t, raw.Receive(wire.OpWatch).Err, "has lost contact with the master")
}

func TestWatch_NeedsTheRoleReadForAsLongAsItLasts(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, nil)
	root, alice, ctx := l.withAdminUser(), l.as("alice"), testContext(t)
	grant := clusterinfo.Grant{Role: read, Prefix: "p/"}
	require.NoError(t, root.Admin().AddUser(ctx, "alice"))
	require.NoError(t, root.Admin().GrantRole(ctx, "alice", grant))
	require.Contains(t, follow(t, alice, "p", client.ResumeToken{}).next(), "denied: alice lacks the role read")

	f := follow(t, alice, "p/", client.ResumeToken{})
	require.Equal(t, "reset", f.next())
	require.NoError(t, root.Admin().RevokeRole(ctx, "alice", grant))
	require.NoError(t, root.Set(ctx, "p/secret", nil))
	require.Contains(t, f.next(), "denied: alice lacks the role read")
}

func TestWatch_ASlowConsumerIsDisconnectedAndBlocksNobody(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, func(_ int, c *Config) {
		c.Limits.ClientStallMS = int(time.Second.Milliseconds())
	})
	ctx, stats := testContext(t), tr.servers[0].native.WatchStats
	stuck, prompt := follow(t, tr.client, "", client.ResumeToken{}), follow(t, tr.client, "", client.ResumeToken{})
	require.Equal(t, "reset", stuck.next())
	require.Equal(t, "reset", prompt.next())
	const keys = 6
	for i := range keys {
		// On a busy machine, the short limit may also close the writer's connection. Confirm can be
		// repeated, because it does not change a key that already has the value.
		err := client.ErrOutcomeUnknown
		for errors.Is(err, client.ErrOutcomeUnknown) && ctx.Err() == nil {
			err = tr.client.Confirm(ctx, fmt.Sprint(i), bytes.Repeat([]byte("x"), 512<<10))
		}
		require.NoError(t, err)
		require.Equal(t, fmt.Sprintf("set %d xxxxxxxx", i), prompt.next())
	}
	nettest.Eventually(t, "the end of the watcher", func() bool { return stats().Stalled > 0 })
	for i := range keys {
		require.Equal(t, fmt.Sprintf("set %d xxxxxxxx", i), stuck.next())
	}
}

func TestWatch_TheStatusReportsTheLagOfTheSlowestWatcher(t *testing.T) {
	t.Parallel()
	tr, ctx := newTrio(t, 1, nil), testContext(t)
	require.Equal(t, "reset", follow(t, tr.client, "", client.ResumeToken{}).next())
	nettest.Eventually(t, "a watcher that is behind", func() bool {
		require.NoError(t, tr.client.Set(ctx, "key", make([]byte, 256<<10)))
		st := tr.servers[0].admin.BriefPage().Watch
		return st.Watchers == 1 && st.BehindInstances > 2 && st.BehindSeconds > 0
	})
}

func TestWatch_AReadOnlyNodeServesIt(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, func(_ int, c *Config) { c.ReadOnly = true })
	require.Equal(t, "reset", follow(t, tr.client, "", client.ResumeToken{}).next())
}

// Limit: Watchers per node
func TestWatch_OneClientHasALimitedNumberOfWatchers(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, func(_ int, c *Config) {
		c.Limits.Watchers = 3
	})
	s := tr.servers[0]
	nettest.Eventually(t, "a master", func() bool { return s.Reads().Freshness().Until > s.Clock() })
	ask := func() *command.Error {
		raw := nettest.Connect(t, s.ClientAddrs()[0])
		raw.Send(wire.AppendWatch(nil, "", ""))
		return raw.Receive(wire.OpWatch).Err
	}
	for range 3 {
		require.Nil(t, ask())
	}
	require.ErrorContains(t, ask(), "has reached its limit of 3 watchers")
	writer := nettest.Connect(t, s.ClientAddrs()[0])
	writer.Send(wire.AppendUpdate(nil, command.Set{Key: "key"}))
	require.Nil(t, writer.Receive(wire.OpSet).Err)
	require.Equal(t, 3, s.native.WatchStats().Watchers)
}

// Limit: Memory for watch messages
func TestWatch_ChangesPassWithoutMemoryAndLargeContentWaits(t *testing.T) {
	t.Parallel()
	tr, ctx := newTrio(t, 1, nil), testContext(t)
	gate := tr.servers[0].gate
	large := bytes.Repeat([]byte("x"), 100<<10)
	following := follow(t, tr.client, "", client.ResumeToken{})
	require.Equal(t, "reset", following.next())
	var claims []*guard.Claim
	for _, size := range []int64{admission.SmallBytes + 1, admission.AllowanceBytes + 1} {
		for granted := true; granted; {
			account := gate.Open(fmt.Sprint("other", len(claims)), &net.TCPAddr{}, func() bool { return true })
			claims = append(claims, account.NewClaim(admission.Responses))
			granted = claims[len(claims)-1].Resize(size)
			account.Close()
		}
	}
	require.NoError(t, tr.client.Set(ctx, "a", nil))
	require.NoError(t, tr.client.Set(ctx, "b", large))
	require.Equal(t, "set a", following.next())
	require.Equal(t, "set b xxxxxxxx", following.next())

	content := make(chan string)
	starting := follow(t, tr.client, "", client.ResumeToken{})
	go func() { content <- starting.next() }()
	nettest.Eventually(t, "the contents wait for memory", func() bool {
		return slices.ContainsFunc(gate.Stats(), func(p admission.PoolStats) bool { return p.Name == "medium_responses" && p.Waiting > 0 })
	})
	for _, claim := range claims {
		claim.Release()
	}
	require.Equal(t, "reset, set a, set b xxxxxxxx", <-content)
}

// Limit: Watchers on the admin port
func TestWatch_AsJSONLinesOnTheAdminPort(t *testing.T) {
	t.Parallel()
	tr, ctx := newTrio(t, 1, withAdmin(t)), testContext(t)
	long := strings.Repeat("€\n", 30_000)
	require.NoError(t, tr.client.Set(ctx, "p/\xff", []byte(long)))
	get := func(query string) *http.Response {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("http://%v/watch?%s", tr.servers[0].AdminAddr(), query), nil)
		require.NoError(t, err)
		resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
		require.NoError(t, err)
		t.Cleanup(func() { _ = resp.Body.Close() })
		return resp
	}
	var line struct {
		Place   client.ResumeToken
		Changes []map[string]string
	}
	next := func(lines *json.Decoder) []map[string]string {
		for line.Changes = nil; len(line.Changes) == 0; {
			require.NoError(t, lines.Decode(&line))
		}
		return line.Changes
	}
	lines := json.NewDecoder(get("prefix=p/").Body)
	require.Equal(t, []map[string]string{{"kind": "set", "key_base64": "cC//", "value": long}}, next(lines))
	require.NoError(t, lines.Decode(&line)) // the end of the content
	from := line.Place
	_, err := tr.client.DeletePrefix(ctx, "p")
	require.NoError(t, err)
	gone := []map[string]string{{"kind": "delete-prefix", "key": "p/"}}
	require.Equal(t, gone, next(lines))
	require.Equal(t, gone, next(json.NewDecoder(get("prefix=p/&from="+from.String()).Body)))

	require.Equal(t, http.StatusBadRequest, get("prefx=p/").StatusCode)
	require.Equal(t, http.StatusBadRequest, get("prefix=p/&from=7").StatusCode)
	for range 30 {
		require.Equal(t, http.StatusOK, get("prefix=q/").StatusCode)
	}
	require.Equal(t, http.StatusServiceUnavailable, get("prefix=q/").StatusCode)
	_, metrics := nettest.HTTPGet(t, tr.servers[0].AdminAddr(), "/metrics")
	require.Contains(t, metrics, "\narakoon_watchers 32\n")
}
