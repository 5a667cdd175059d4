package admin

import (
	"context"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/auth"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/backend"
	"github.com/openvstorage/arakoon-go/realnet/internal/metrics"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/peer"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/diagnosis"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/internal/chart"
	"github.com/openvstorage/arakoon-go/realnet/server/admin/internal/keylist"
)

// Limit: Status page refresh rate
func TestIndex_RequestsShareOnePageASecond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c surveyCache[[]byte]
		made := 0
		for want := 1; want <= 2; want++ {
			var wg sync.WaitGroup
			for range 10 {
				wg.Go(func() { c.get(func() []byte { made++; return nil }) })
			}
			wg.Wait()
			require.Equal(t, want, made)
			time.Sleep(pageLifetime)
		}
	})
}

// Limit: Time that the status page waits for another node
func TestSurvey_ASilentNodeTimesOut(t *testing.T) {
	s := adminOf(t)
	s.cfg.ClusterID = "ricky"
	silent, closed := nettest.Listen(t, "127.0.0.1:0"), nettest.Listen(t, "127.0.0.1:0")
	defer func() { require.NoError(t, silent.Close()) }()
	require.NoError(t, closed.Close())
	c := s.survey(&clusterinfo.Membership{Members: []clusterinfo.Member{
		{Name: "n1", IPs: []string{"127.0.0.1"}, ClientPort: nettest.PortOf(silent)},
		{Name: "n2", IPs: []string{"127.0.0.1"}, ClientPort: nettest.PortOf(closed)}}})
	require.Equal(t, "no response within 500ms", c.Nodes[0].Failure)
	require.Nil(t, c.Nodes[1].Response)
	require.NotNil(t, c.Nodes[2].Response, "a node that is no member has a card on its own page")
}

func TestIndex_LoadsNothingAndHasNoScript(t *testing.T) {
	resp, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(
		httptest.NewRequest(http.MethodGet, "http://"+adminOf(t).Addr().String()+"/", nil))
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, "default-src 'none'; style-src 'unsafe-inline'; form-action 'self'; frame-ancestors 'none'", resp.Header.Get("Content-Security-Policy"))
}

func TestCards_ShowWhatIsKnown(t *testing.T) {
	health := &clusterinfo.Health{Role: "learner", Vote: "new disk", VoteLost: true, DiskFree: 50 << 20, DiskSize: 1000 << 20, Version: 3, MaxVersion: 4}
	for want, r := range map[string]diagnosis.Report{
		`no response.*3 min ago.*connection refused`:          {Failure: "connection refused", Disconnected: 3 * time.Minute},
		`no response.*still connected`:                        {Connected: true},
		`learner.*no: new disk.*95%.*50 MiB free.*supports 4`: {Response: &clusterinfo.Membership{Health: health}},
	} {
		require.Regexp(t, "(?s)"+want+".*</section>$", string(render("card", &card{Report: r, Health: r.Health()})))
	}
}

// replaying is a node that does not know its users yet.
type replaying struct{ follower }

func (replaying) PolicyPending() bool { return true }

func TestKeys_AreRefusedWhileThePolicyIsPending(t *testing.T) {
	w := httptest.NewRecorder()
	New(Config{}, replaying{}, nil, nil).browse(nil)(w, httptest.NewRequest(http.MethodGet, "/keys", nil))
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	require.Contains(t, w.Body.String(), "doesn't know the users yet")
}

func TestKeys_AWitnessHasNone(t *testing.T) {
	_, err := New(Config{Name: "n0", Nodes: peer.Nodes{{Name: "n0", Witness: true}}}, follower{}, nil, nil).readKeys(t.Context(), nil, "", nil)
	require.ErrorContains(t, err, "witness")
}

// withKeys is a follower that has a store.
type withKeys struct {
	follower
	store *kvstore.Store
}

func (b withKeys) LocalView() (*kvstore.View, core.Instance) {
	return b.store.View().(*kvstore.View), 1
}

func (b withKeys) Policy() *auth.Policy { return b.store.Policy() }

func TestKeys_PointToTheOtherKeySpace(t *testing.T) {
	store := kvstore.New(kvstore.Options{})
	_, err := core.ApplyValue(store, 1, core.EncodeBatch([][]byte{
		command.Encode(command.EnableFeature{Name: command.FeatureRevisions}),
		command.Encode(command.MVCCUpdate{Request: mvcc.Encode(mvcc.Put{Key: "app/flag", Value: []byte("on")})}),
	}), false)
	require.NoError(t, err)
	s := adminFor(t, withKeys{store: store}, "", nettest.Timeout)
	for path, want := range map[string]string{
		"/keys":                          `href="keys?space=etcd&amp;prefix=app%2f"`,
		"/keys?space=native&prefix=app/": "The etcd key space has some.",
		"/keys?space=native&prefix=b":    "in the native key space.</p>",
		"/key?key=app/flag":              "It exists in the etcd key space.",
		"/key?key=app/":                  "in the native key space.</p>",
	} {
		_, page := nettest.HTTPGet(t, s.Addr(), path)
		require.Contains(t, page, want, path)
	}
}

func TestCharts_IncludeTheCallsOfEtcdClients(t *testing.T) {
	var one metrics.Histogram
	one.Observe(time.Millisecond)
	var sample chart.Sample
	includeEtcdCalls(&sample, []backend.MethodStats{{Name: "KV/Put", Durations: &one}, {Name: "KV/Txn", Durations: &one},
		{Name: "KV/Range", Durations: &one}, {Name: "Watch/Watch"}})
	require.EqualValues(t, 2, sample.Updates.Timed.Count())
	require.EqualValues(t, 1, sample.Reads.Timed.Count())
}

// Limit: Concurrent key browser requests
func TestKeys_AScanWaitsAtTheGate(t *testing.T) {
	store := kvstore.New(kvstore.Options{})
	update := command.Encode(command.Set{Key: "k", Value: make([]byte, 2*admission.FreeWork)})
	_, err := core.ApplyValue(store, 1, core.EncodeBatch([][]byte{update}), false)
	require.NoError(t, err)
	synctest.Test(t, func(t *testing.T) {
		gate := guard.NewGate(admission.Limits{Memory: admission.MinMemory, Processors: 1}, slog.New(slog.DiscardHandler))
		s := New(Config{Name: "n0", Nodes: peer.Nodes{{Name: "n0"}}, Gate: gate}, withKeys{store: store}, nil, nil)
		remote := &net.TCPAddr{}
		other := gate.Open("other", remote, func() bool { return true }).NewClaim(admission.Processors)
		require.NoError(t, other.Acquire(t.Context(), 1))
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		var page keylist.Page
		list := func(keys keylist.Reader) (err error) {
			page, err = keys.List(keylist.Native, "", "")
			return err
		}
		done, err := s.readKeys(ctx, remote, "", list)
		done.release()
		require.ErrorIs(t, err, context.DeadlineExceeded)

		other.Release()
		done, err = s.readKeys(t.Context(), remote, "", list)
		done.release()
		require.NoError(t, err)
		require.Len(t, page.Rows, 1)
	})
}
