package server

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

func withAdmin(t *testing.T) func(i int, c *Config) {
	return func(_ int, c *Config) { c.AdminListener = nettest.Listen(t, "127.0.0.1:0") }
}

// awaitGet waits until a GET request to the admin port of s has the given status code, and the given
// body unless that is empty. A single request is not enough, because a slow disk makes a node unready.
func (tr *trio) awaitGet(s *Server, path string, wantCode int, wantBody string) {
	tr.t.Helper()
	tr.await(fmt.Sprintf("%s responds with %d %q", path, wantCode, wantBody), func() bool {
		code, body := nettest.HTTPGet(tr.t, s.AdminAddr(), path)
		return code == wantCode && (wantBody == "" || body == wantBody)
	})
}

// A node without a master is alive, and ready for local reads only.
func TestHealth_ReportsLivenessAndReadiness(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, withAdmin(t))
	s := tr.servers[0]
	tr.awaitGet(s, "/readyz", http.StatusOK, "")
	tr.awaitGet(s, "/readyz?verbose", http.StatusOK, "[+]local_store ok\n[+]digest ok\n[+]version ok\n[+]lag ok\n"+
		"[+]vote ok\n[+]linearizable_read ok\n[+]forwarding ok\n[+]clients ok\n[+]disk ok\nok\n")

	tr.stop(1)
	tr.stop(2)
	tr.advance(2 * nettest.LeasePeriod)
	tr.awaitGet(s, "/readyz", http.StatusServiceUnavailable,
		"[-]linearizable_read failed: there is no master\nnot ready\n")
	for path, want := range map[string]int{"/livez": 200, "/readyz?level=local": 200, "/readyz?exclude=linearizable_read": 200,
		"/readyz?level=global": 400, "/readyz?exclude=luck": 400, "/readyz?exclude=lag": 503, "/nowhere": 404} {
		tr.awaitGet(s, path, want, "")
	}
}

// A node that reported readiness without the key space could not serve a serializable read if it then
// lost its master.
func TestReady_WaitsForTheEtcdKeySpace(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, nil)
	s := tr.servers[0]
	tr.await("the node is ready", func() bool { return s.Ready() == nil })

	// The replica reads this setting only when it starts, so the key space remains disabled.
	s.cfg.EnableEtcd = true
	tr.await("the node waits for the key space", func() bool {
		err := s.Ready()
		require.Error(t, err)
		return strings.Contains(err.Error(), "etcd key space")
	})

	require.NoError(t, tr.client.Admin().EnableFeature(t.Context(), command.FeatureRevisions))
	tr.await("the node is ready with the key space", func() bool { return s.Ready() == nil })
}

// A node that has no connection slot for clients is unhealthy, even if its state is healthy.
func TestHealth_ANodeThatRefusesClientsIsNotReady(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, func(_ int, c *Config) {
		c.AdminListener = nettest.Listen(t, "127.0.0.1:0")
		c.Limits.Connections = 2
	})
	tr.write(0, 1)
	s := tr.servers[0]
	// The client polls for the members, so its connections could be busy when the slots are needed.
	require.NoError(t, tr.client.Close())
	nettest.Eventually(t, "all slots are free", func() bool { return s.slots.Stats().Open == 0 })
	tr.awaitGet(s, "/readyz", http.StatusOK, "")
	for range 2 {
		p := &guard.Slot{}
		require.True(t, s.slots.Acquire(p, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, func() {}))
		p.SetBusy()
	}
	const want = "[-]clients failed: clients are refused: 2 connections have requests in flight, " +
		"2 of them from 127.0.0.1\nnot ready\n"
	nettest.Eventually(t, "the refusal shows", func() bool {
		// A refusal is reported only for a limited time, so each attempt causes a new one.
		conn, err := net.Dial("tcp", s.ClientAddrs()[0].String())
		require.NoError(t, err)
		defer conn.Close()
		code, _ := nettest.HTTPGet(t, s.AdminAddr(), "/readyz?level=local")
		_, body := nettest.HTTPGet(t, s.AdminAddr(), "/readyz")
		return code == http.StatusServiceUnavailable && body == want
	})
}

// Damage counts whichever reader meets it, here a peer that wants a snapshot.
func TestHealth_ADamagedStoreIsNotReady(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, withAdmin(t))
	tr.write(0, 300)
	tr.halt(0)
	path := filepath.Join(tr.configs[0].Home, "n0.db")
	file, err := os.ReadFile(path)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(path, bytes.ReplaceAll(file, []byte("value"), []byte("other")), 0o600))
	obstacle := path + ".new.part" // keeps the node from building a new store file
	require.NoError(t, os.Mkdir(obstacle, 0o700))
	tr.configs[0].AdminListener = nettest.Listen(t, "127.0.0.1:0")
	tr.start(0)
	tr.master()
	s := tr.servers[0]
	e := tr.export(s)
	defer e.Close()
	_, _, _, err = e.Read(nil, true, 1<<20)
	require.ErrorIs(t, err, tree.ErrDamaged)
	nettest.Eventually(t, "a word about it", func() bool {
		_, body := nettest.HTTPGet(t, s.AdminAddr(), "/readyz")
		return strings.Contains(body, "the store is damaged")
	})
	require.NoError(t, os.Remove(obstacle))
	tr.awaitGet(s, "/readyz", http.StatusOK, "")
	require.FileExists(t, path+".damaged-1")
}

// A learner never learns of a master, so a rolling restart must not wait for that.
func TestHealth_ALearnerIsReadyWithoutAMaster(t *testing.T) {
	t.Parallel()
	edit := withAdmin(t)
	tr := newTrio(t, 2, func(i int, c *Config) {
		edit(i, c)
		c.Nodes = slices.Clone(c.Nodes)
		c.Nodes[1].Learner = true
	})
	tr.master()
	tr.await("the learner to be ready", func() bool {
		code, body := nettest.HTTPGet(t, tr.servers[1].AdminAddr(), "/readyz?verbose")
		return code == http.StatusOK && strings.Contains(body, "[+]linearizable_read ok")
	})
	st := tr.servers[1].Status()
	require.Equal(t, core.RoleLearner, st.Role)
	require.Empty(t, st.Wait, "it is what it was meant to be")
}

func TestMetrics_CountRequests(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, withAdmin(t))
	tr.master()
	tr.write(0, 3)
	s := tr.servers[0]
	p := nettest.Connect(t, s.ClientAddrs()[0])
	p.Send(nettest.Get("nope"), nettest.Get("key000000"))
	p.Receive(wire.OpGet)
	p.Receive(wire.OpGet)
	code, body := nettest.HTTPGet(t, s.AdminAddr(), "/metrics")
	require.Equal(t, http.StatusOK, code, body)
	for _, line := range []string{"arakoon_is_master 1", "arakoon_has_master 1", `arakoon_requests_total{code="ok",op="SET"} 3`,
		`arakoon_requests_total{code="not_found",op="GET"} 1`, `arakoon_request_duration_seconds_bucket{op="SET",le="+Inf"} 3`,
		`arakoon_index{kind="applied"}`, "arakoon_log_fsync_duration_seconds_count", "arakoon_client_connections", "arakoon_log_bytes", `arakoon_digest_checks_total{of="content"} 0`, `arakoon_alarms{name="disk_full"} 0`,
		"arakoon_build_info{"} {
		require.Contains(t, body, line)
	}
	require.Equal(t, strings.Count(body, "# TYPE"), strings.Count(body, "# HELP"))
}

// A read-only node refuses updates with the OCaml Arakoon's error code, and serves every read from
// its own state, even if it is not the master.
func TestReadOnly_RefusesUpdatesAndServesEveryRead(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 3, nil)
	tr.write(0, 1)
	tr.converged(1)
	for i := range tr.servers {
		tr.stop(i)
		tr.configs[i].ReadOnly = true
	}
	for i := range tr.servers {
		tr.start(i)
	}
	tr.converged(1)
	for i, s := range tr.servers {
		p := nettest.Connect(t, s.ClientAddrs()[0])
		p.Send(nettest.Get("key000000"), wire.AppendQuery(nil, wire.Consistency{Strictness: wire.AtLeast, LogIndex: 1 << 40}, command.Get{Key: "key000000"}),
			wire.AppendCommand(nil, wire.OpWhoMaster), nettest.Set("k", "v"))
		require.Nil(t, p.Receive(wire.OpGet).Err)
		require.Nil(t, p.Receive(wire.OpGet).Err)
		require.Equal(t, tr.nodes[i].Name, string(p.Receive(wire.OpWhoMaster).Option.Bytes))
		refused := p.Receive(wire.OpSet).Err
		require.NotNil(t, refused)
		require.Equal(t, command.Error{Code: command.CodeReadOnly, Message: tr.nodes[i].Name}, *refused)
		require.Empty(t, p.ReadToEnd(), "the response closes the connection")
	}
}

// Existing alerts depend on these metrics for file descriptors, memory, full disks and slow links.
func TestMetrics_IncludeTheStandardProcessMetrics(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 2, withAdmin(t))
	tr.write(0, 1)
	var missing []string
	tr.await("all of them", func() bool { // the metrics of links and of the disk appear after a delay
		_, body := nettest.HTTPGet(t, tr.servers[0].AdminAddr(), "/metrics")
		missing = nil
		for _, name := range []string{"process_open_fds", "process_max_fds", "process_resident_memory_bytes", "process_cpu_seconds_total",
			"process_start_time_seconds", "go_goroutines", "go_memstats_heap_inuse_bytes", "go_gc_duration_seconds_count",
			"arakoon_disk_free_bytes", "arakoon_disk_size_bytes", `arakoon_peer_round_trip_seconds{peer="n1"}`} {
			if !strings.Contains(body, "\n"+name+" ") {
				missing = append(missing, name)
			}
		}
		return len(missing) == 0
	})
	require.Empty(t, missing)
}
