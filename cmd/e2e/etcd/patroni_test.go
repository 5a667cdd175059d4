//go:build e2e

package etcd

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
)

const (
	// patroniLoop is Patroni's default loop_wait.
	patroniLoop = 10 * time.Second
	// killLead is how long before the next loop the master is killed. The loop's renewal of the leader
	// lock then has to wait for most of the election.
	killLead = 300 * time.Millisecond
)

// patroniSecurity is the access that the guide gives to Patroni.
var patroniSecurity = security{tls: true, user: "patroni", prefix: "/service/demo/"}

// Lines of Patroni's log.
var (
	// leaderLoop ends a loop in which the primary has renewed its leader lock.
	leaderLoop   = regexp.MustCompile(`no action\. I am \(\w+\), the leader with the lock`)
	followerLoop = regexp.MustCompile(`no action\. I am \(\w+\), a secondary, and following a leader`)
	demotion     = regexp.MustCompile(`(?i).*demot(ed|ing) (my)?self.*`)
	storeFailure = regexp.MustCompile(`Error communicating with DCS`)
	selectedNode = regexp.MustCompile(`Selected new etcd server \S+`)
)

// TestPatroniFailsOverOnlyWhenPrimaryDies runs the configuration of the guide, which has TLS, a
// password, no client certificate, and the default timers of both Patroni and Arakoon.
func TestPatroniFailsOverOnlyWhenPrimaryDies(t *testing.T) {
	programs := installPatroni(t)
	store, l := patroniSecurity.deployArakoon(t)
	_, err := l.dial(t).Get(t.Context(), "/service/other/leader")
	require.ErrorIs(t, err, rpctypes.ErrPermissionDenied, "Patroni's user must be restricted to its prefix")
	db := programs.bootstrap(t, l)

	before := db.primary.tenure()
	for kill := range harness.Size(6, 2) {
		killMasterBeforeLoop(t, store, db.primary, kill%2 == 1)
		require.Equal(t, before, db.primary.tenure(), "after kill %d", kill+1)
		db.checkReplication()
	}
	db.checkFailover(t)
}

// TestControlPatroniIsDemotedUnderLongLeasePeriod makes the election take longer than Patroni's
// retry_timeout. Each of the three signs of a demotion must then appear.
func TestControlPatroniIsDemotedUnderLongLeasePeriod(t *testing.T) {
	programs := installPatroni(t)
	store := harness.NewEtcdCluster(t, harness.EtcdOptions{})
	harness.SetLeasePeriod(t, store.Cluster, 15*time.Second)
	store.StartNodes(store.Names()...)
	store.WaitHealthy()
	l := patroniSecurity.login(store)
	patroniSecurity.addArakoonUser(store, l)
	db := programs.bootstrap(t, l)

	before := db.primary.tenure()
	killMasterBeforeLoop(t, store, db.primary, false)
	after := db.primary.tenure()
	assert.NotEmpty(t, after.Demotions)
	assert.NotEqual(t, before.PostmasterStart, after.PostmasterStart)
	assert.NotEqual(t, before.Timeline, after.Timeline)
}

// TestPatroniMovesFromEtcdToArakoonAndBack follows the steps of the guide. Neither Patroni nor
// PostgreSQL restarts.
func TestPatroniMovesFromEtcdToArakoonAndBack(t *testing.T) {
	programs := installPatroni(t)
	store := harness.NewEtcdCluster(t, harness.EtcdOptions{})
	l := patroniSecurity.login(store)
	members := patroniSecurity.deployEtcd(t, store, l, nil)
	db := programs.bootstrap(t, l)
	snapshots := harness.Dir(t)

	db.whilePaused(t, "from etcd to Arakoon", func() {
		snapshot := filepath.Join(snapshots, "etcd.db")
		l.etcdctl(t, "--user", "root:"+l.password, "snapshot", "save", snapshot)
		members.Close()
		db.waitForStoreFailure()
		store.MustRun("restore", snapshot, "--admin", "admin", "--node", store.Names()[0])
		store.StartNodes(store.Names()...)
		store.WaitHealthy()
	})
	db.whilePaused(t, "from Arakoon to etcd", func() {
		snapshot := filepath.Join(snapshots, "arakoon.db")
		admin := store.Config().TLS
		l.etcdctl(t, "--cert", admin.Cert, "--key", admin.Key, "snapshot", "save", snapshot)
		store.StopNodes(store.Names()...)
		db.waitForStoreFailure()
		restore := []string{etcdcluster.Etcdutl(t), "snapshot", "restore", snapshot, "--bump-revision=1000000", "--mark-compacted"}
		patroniSecurity.deployEtcd(t, store, l, restore)
	})
	db.checkFailover(t)
}

// TestPatroniContinuesAfterRestoreOfArakoon replaces the cluster with a restored one of the same
// name. Patroni rejects every node whose term is lower than an earlier term with the same cluster
// ID, so the terms of the restored cluster must not start again.
func TestPatroniContinuesAfterRestoreOfArakoon(t *testing.T) {
	programs := installPatroni(t)
	store, l := patroniSecurity.deployArakoon(t)
	// Each change of master raises the term.
	for _, node := range slices.Repeat(store.Names(), 3) {
		store.MoveMaster(node)
	}
	db := programs.bootstrap(t, l)

	db.whilePaused(t, "to the restored cluster", func() {
		backup := filepath.Join(harness.Dir(t), "full.backup")
		store.MustRun("backup", "create", backup)
		store.StopNodes(store.Names()...)
		for _, node := range store.Config().Nodes {
			require.NoError(t, os.RemoveAll(node.Home))
			require.NoError(t, os.Mkdir(node.Home, 0o755))
		}
		store.MustRun("restore", backup, "--replace", "--node", store.Names()[0])
		store.StartNodes(store.Names()...)
		store.WaitHealthy()
	})
}

// tenure holds three independent signs of a demotion. It is constant while a server stays the primary.
type tenure struct {
	Demotions       []string
	PostmasterStart string
	Timeline        string
}

// tenure fails the test unless s is the primary.
func (s *databaseServer) tenure() tenure {
	s.t.Helper()
	return tenure{
		Demotions:       s.logged(demotion),
		PostmasterStart: s.mustSQL("SELECT pg_postmaster_start_time()"),
		Timeline:        s.mustSQL("SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)"),
	}
}

// waitForLoop waits for the next loop of Patroni that logs pattern, and returns the number of such loops.
func (s *databaseServer) waitForLoop(pattern *regexp.Regexp) int {
	s.t.Helper()
	return s.waitForLog(pattern, len(s.logged(pattern)))
}

// connectedNode returns the node to which Patroni sends its requests.
func (s *databaseServer) connectedNode(store *harness.Operator) string {
	s.t.Helper()
	lines := s.logged(selectedNode)
	require.NotEmpty(s.t, lines)
	last := lines[len(lines)-1]
	i := slices.IndexFunc(store.EtcdURLs(), func(url string) bool { return strings.HasSuffix(last, url) })
	require.GreaterOrEqual(s.t, i, 0, last)
	return store.Names()[i]
}

// killMasterBeforeLoop kills the master just before the primary renews its leader lock. It restarts the
// node when a renewal has succeeded. The argument connected selects whether the master is the node to
// which the primary is connected.
func killMasterBeforeLoop(t *testing.T, store *harness.Operator, primary *databaseServer, connected bool) {
	t.Helper()
	master := primary.connectedNode(store)
	if !connected {
		names := store.Names()
		master = names[(slices.Index(names, master)+1)%len(names)]
	}
	store.MoveMaster(master)

	// A loop that ended late, or that an event triggered, does not predict the next one.
	var loops int
	require.NoError(t, harness.Poll(t.Context(), patroniTimeout, func() error {
		loops = primary.waitForLoop(leaderLoop)
		require.NoError(t, harness.Sleep(t.Context(), patroniLoop-killLead))
		if len(primary.logged(leaderLoop)) > loops {
			return errors.New("each loop of Patroni ended before the time of the kill")
		}
		return nil
	}))
	require.True(t, store.BriefStatus(master).Serving, "%s has lost the master role without a fault", master)
	store.KillNodes(master)
	killed := time.Now()
	primary.waitForLog(leaderLoop, loops)
	t.Logf("killed the master %s (Patroni connected to it: %v); Patroni renewed its lock %v later", master, connected, time.Since(killed).Round(time.Millisecond))

	store.StartNodes(master)
	store.WaitHealthy()
}

// checkFailover kills the primary's machine. The replica must take over with all rows, and the former
// primary must return as its replica.
func (c *databaseCluster) checkFailover(t *testing.T) {
	t.Helper()
	c.primary.process.Kill()
	killed := time.Now()
	c.primary, c.replica = c.replica, c.primary
	c.primary.waitUntilPrimary()
	t.Logf("%s became the primary %v after the kill", c.primary.name, time.Since(killed).Round(time.Second))
	c.replica.start()
	c.checkReplication()
}

// waitForStoreFailure waits until the primary has given up on the store. An outage of that length
// demotes the primary unless Patroni is paused.
func (c *databaseCluster) waitForStoreFailure() {
	c.primary.t.Helper()
	c.primary.waitForLoop(storeFailure)
}

// whilePaused pauses Patroni, calls move, and resumes Patroni. The primary must stay undisturbed, and
// both servers must work with the new store.
func (c *databaseCluster) whilePaused(t *testing.T, name string, move func()) {
	t.Helper()
	before := c.primary.tenure()
	c.primary.patronictl("pause", "--wait")
	move()
	c.checkReplication()
	c.primary.waitForLoop(leaderLoop)
	c.primary.patronictl("resume", "--wait")
	c.primary.waitForLoop(leaderLoop)
	c.replica.waitForLoop(followerLoop)
	require.Equal(t, before, c.primary.tenure(), "after the move %s", name)
	c.checkReplication()
}
