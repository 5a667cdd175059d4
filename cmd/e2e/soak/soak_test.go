//go:build e2e && linux

package soak

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

const (
	leasePeriod = time.Second
	scrubPeriod = 5 * time.Second
	// warmUp is the approximate time between the last fault and the steady phase.
	warmUp = 45 * time.Second
	// workloadUser may write only the keys below workloadPrefix.
	workloadUser = "app"
	// coldKeys is the number of keys that are written once and not read under load. Their values
	// contain coldMarker.
	coldKeys   = 2000
	coldMarker = "marker of a cold key"
)

// soak is a cluster under a workload. Only the test's goroutine may call its methods.
type soak struct {
	*harness.Operator
	t    *testing.T
	load *workload
	// rng selects the faults and their victims, and nothing else.
	rng   *mathrand.Rand
	start time.Time
}

func TestClusterStaysCorrectThroughUpgradeFaultsAndSteadyLoad(t *testing.T) {
	length := harness.Duration(30*time.Minute, 5*time.Minute)
	current := harness.Binary(t)
	harness.MachineBinary(t) // Build it before the load starts.
	s := startSoak(t, harness.BinaryAt(t, harness.PreviousRelease))

	s.phase("release", func() { s.runFor(length / 20) })
	s.phase("upgrade", func() { s.upgrade(current, length/30) })
	s.phase("features", func() { s.enableFeatures(length / 10) })
	s.phase("faults", func() {
		s.injectFaults(s.start.Add(length*2/3 - warmUp))
		s.fillChangeFeeds()
	})
	s.phase("steady", func() { s.runSteadily(length / 3) })

	s.load.finish(s.Operator)
	live := s.waitArchived()
	s.MustRun("backup", "verify")
	want := readState(s.Operator)
	require.NoError(t, want.compare(s.restore()))
	t.Logf("the restore of instance %d equals the live state of %d native keys and %d etcd keys", live, len(want.native), len(want.etcd))
	s.requireNoViolation()
	s.RequireIntactFiles()
}

func setting(key string, value any) localcluster.Setting {
	return localcluster.Setting{Key: key, Value: fmt.Sprint(value)}
}

// startSoak starts a cluster with TLS and users, and all clients.
func startSoak(t *testing.T, binary string) *soak {
	dir := harness.Dir(t)
	cluster := harness.NewOperator(t, localcluster.Options{
		Dir:    filepath.Join(dir, "cluster"),
		Binary: binary,
		Lease:  leasePeriod,
		TLS:    true,
		Etcd:   true,
		// These limits make checkpoints, log cleanup, cache eviction and compaction frequent. The
		// nodes therefore reach their steady size within minutes, and an empty node needs a snapshot.
		Settings: []localcluster.Setting{
			setting("tlog_max_size", 1<<20),
			setting("log_retention", "1MiB"),
			setting("checkpoint_period", "5s"),
			setting("store_cache", "4MiB"),
			setting("history_age", "1m"),
			// The diagnostic logs must survive the loss of a home directory.
			setting("log_dir", dir),
		},
	})
	seed := harness.Seed(t)
	s := &soak{Operator: cluster, t: t, rng: mathrand.New(mathrand.NewPCG(seed, 0))}
	s.StartNodes(s.Names()...)
	s.WaitHealthy()
	require.NoError(t, harness.SetGlobal(s.Cluster, setting("cluster_incarnation", s.BriefStatus(s.Master()).Cluster)))
	s.MustRun("user", "add", "admin")
	s.MustRun("user", "add", workloadUser)
	s.MustRun("role", "grant", workloadUser, "write", workloadPrefix)
	s.MustRun("tls", "issue", workloadUser)
	s.AddPasswordUser(loginUser, loginPassword, "write", loginWritePrefix)
	s.MustRun("role", "grant", loginUser, "read", loginReadPrefix)
	s.MustRun("feature", "enable", "revisions")
	s.writeColdKeys()
	requireAccessControl(t, s.Operator)

	s.load = newWorkload(t, s.Cluster, seed)
	s.load.startNative()
	s.load.startEtcd(s.Operator)
	s.load.startSessions()
	s.start = time.Now()
	return s
}

// userFile returns the path of the workload's certificate or key, depending on the extension.
func userFile(c *localcluster.Cluster, extension string) string {
	return filepath.Join(filepath.Dir(c.Config().TLS.CA), workloadUser+extension)
}

func requireAccessControl(t *testing.T, c *harness.Operator) {
	t.Helper()
	require.Contains(t, c.MustFail("--tls-cert", userFile(c.Cluster, ".crt"), "get", "cold/0000"), "denied")
}

func (s *soak) writeColdKeys() {
	batch := client.NewSequence()
	for i := range coldKeys {
		batch.Set(fmt.Sprintf("cold/%04d", i), fmt.Appendf(nil, "%s %0200d", coldMarker, i))
	}
	s.Call("a write of the cold keys", func(ctx context.Context, c *client.Client) error { return c.Apply(ctx, batch) })
}

// phase calls run, requires that all clients and watchers made progress during it, and logs the results.
func (s *soak) phase(name string, run func()) {
	start := time.Now()
	run()
	s.requireNoViolation()
	s.t.Logf("phase %s took %v", name, time.Since(start).Round(time.Second))
	s.load.endPhase(name)
}

func (s *soak) requireNoViolation() {
	s.t.Helper()
	require.NoError(s.t, s.Failed())
	require.NoError(s.t, s.load.violation())
}

// runFor lets the load run for the given time, but fails the test soon after a violation.
func (s *soak) runFor(d time.Duration) {
	s.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); {
		time.Sleep(min(time.Until(end), time.Second))
		s.requireNoViolation()
	}
}

// waitProgress waits until each protocol, watcher and task has made progress.
func (s *soak) waitProgress() {
	s.t.Helper()
	before := s.load.progress()
	s.WaitFor("the workload to make progress", func(context.Context) error {
		s.requireNoViolation()
		return s.load.progress().advancedSince(before)
	})
}

// restartAll makes a rolling restart with the binary s.Binary, and pauses after each node.
func (s *soak) restartAll(pause time.Duration) {
	for _, node := range s.Names() {
		s.MustRun("node", "spare", node)
		s.StopNodes(node)
		s.Use(node, s.Binary)
		s.StartNodes(node)
		s.WaitHealthy()
		s.waitProgress()
		s.runFor(pause)
	}
}

func (s *soak) upgrade(binary string, pause time.Duration) {
	require.Equal(s.t, harness.PreviousVersion, s.BriefStatus(s.Master()).Version, "protocol version before the upgrade")
	s.Binary = binary
	s.restartAll(pause)
	for _, node := range s.Names() {
		s.WaitForStatus(node, "to use the current protocol version", func(p admin.StatusPage) bool {
			return p.Version == core.Version
		})
	}
	s.load.repeat("managed users", 1, harness.PollPause, runManagedUser)
	s.waitProgress()
}

func (s *soak) enableFeatures(backupInterval time.Duration) {
	require.NoError(s.t, harness.SetGlobal(s.Cluster, setting("backup_destination", harness.Dir(s.t))))
	require.NoError(s.t, harness.SetGlobal(s.Cluster, setting("backup_interval", backupInterval)))
	require.NoError(s.t, harness.SetGlobal(s.Cluster, setting("scrub_period", scrubPeriod)))
	s.Binary = harness.MachineBinary(s.t)
	s.restartAll(0)
	s.waitBackup("a verified backup", func(b *clusterinfo.BackupStatus) bool { return !b.LastVerified.VerifiedAt.IsZero() })
	for _, node := range s.Names() {
		s.WaitForStatus(node, "to complete a scrub", func(p admin.StatusPage) bool { return p.Scrub.Passes > 0 })
	}
}

// waitBackup waits until the master's backup status satisfies ok, and returns that status.
func (s *soak) waitBackup(condition string, ok func(*clusterinfo.BackupStatus) bool) *clusterinfo.BackupStatus {
	s.t.Helper()
	var page admin.StatusPage
	s.WaitFor(condition, func(ctx context.Context) (err error) {
		page, err = s.Brief(ctx, s.Master())
		if err == nil && !ok(page.Backup) {
			return fmt.Errorf("%s reports %+v", page.Name, page.Backup)
		}
		return err
	})
	return page.Backup
}

// waitArchived waits until all updates so far can be restored, and returns the last instance. The
// archive must have no gap.
func (s *soak) waitArchived() uint64 {
	s.t.Helper()
	instance := s.BriefStatus(s.Master()).Commit
	backup := s.waitBackup(fmt.Sprint("instance ", instance, " to be restorable"), func(b *clusterinfo.BackupStatus) bool {
		return b.Problem == "" && len(b.Restorable) > 0 && b.Restorable[len(b.Restorable)-1].To.Instance >= instance
	})
	require.Nil(s.t, backup.LastGap, "the archive has a gap")
	require.Len(s.t, backup.Restorable, 1, "restorable ranges")
	s.t.Logf("the archive covers the instances %d to %d", backup.Restorable[0].From.Instance, backup.Restorable[0].To.Instance)
	return instance
}

// fillChangeFeeds writes as much as a node retains for watchers. That buffer is empty after a
// restart, and no option limits it. The workload alone would still be filling it at the end of the
// test, and this growth could not be distinguished from a leak.
func (s *soak) fillChangeFeeds() {
	value := make([]byte, 128<<10)
	for range kvstore.DefaultChangeFeedBytes / len(value) {
		_, _ = rand.Read(value) // Read never fails.
		s.Call("a large write", func(ctx context.Context, c *client.Client) error { return c.Set(ctx, "filler", value) })
	}
	// A node keeps these entries in memory until it removes them from its log.
	last := s.BriefStatus(s.Master()).Commit
	for _, node := range s.Names() {
		s.WaitForStatus(node, "to shorten its log", func(p admin.StatusPage) bool { return p.Log.First+harness.MaxLag > last })
	}
}

// state is the content of a cluster. The values of the etcd keys include their revisions and versions.
type state struct {
	native, etcd, leases map[string]string
	roles                string
}

var errStatesDiffer = errors.New("the restored state differs from the live state")

func readState(c *harness.Operator) state {
	s := state{native: c.ReadPlain(""), etcd: map[string]string{}, leases: readLeases(c), roles: c.MustRun("role", "ls")}
	c.CallEtcd("a read of the etcd keys", func(ctx context.Context, cl harness.EtcdClient) error {
		response, err := cl.Range(ctx, &pb.RangeRequest{Key: []byte{0}, RangeEnd: []byte{0}})
		for _, kv := range response.GetKvs() {
			s.etcd[string(kv.Key)] = fmt.Sprintf("%d %d %d %s", kv.CreateRevision, kv.ModRevision, kv.Version, kv.Value)
		}
		return err
	})
	return s
}

func (s state) compare(restored state) error {
	if d := harness.Differences(s.native, restored.native); d != "" {
		return fmt.Errorf("%w in the native key space: %s", errStatesDiffer, d)
	}
	if d := harness.Differences(s.etcd, restored.etcd); d != "" {
		return fmt.Errorf("%w in the etcd key space: %s", errStatesDiffer, d)
	}
	if d := harness.Differences(s.leases, restored.leases); d != "" {
		return fmt.Errorf("%w in the leases: %s", errStatesDiffer, d)
	}
	if s.roles != restored.roles {
		return fmt.Errorf("%w: the roles are %q instead of %q", errStatesDiffer, restored.roles, s.roles)
	}
	return nil
}

var optionsOfTheOriginal = regexp.MustCompile(`(?m)^(cluster_incarnation|backup_destination) = .*\n`)

// restore restores an independent copy from the archive, checks its passwords, and returns its state.
func (s *soak) restore(flags ...string) state {
	s.t.Helper()
	other := s.OtherMachines(s.t, s.Names()...)
	require.NoError(s.t, other.Edit(func(text string) string { return optionsOfTheOriginal.ReplaceAllString(text, "") }))
	founder := other.Names()[0]
	other.MustRun(append([]string{"restore", s.Config().BackupDestination, "--node", founder}, flags...)...)
	other.StartNodes(other.Names()...)
	defer other.StopNodes(other.Names()...)
	other.WaitHealthy()
	requireAccessControl(s.t, other)
	restored := readState(other) // checkLogin writes a key, so it must follow.
	user := &session{endpoints: func() *endpoints { return endpointsOf(s.t, other.Cluster) }}
	defer user.disconnect()
	require.NoError(s.t, user.checkLogin(s.t.Context()), "login after the restore")
	require.NoError(s.t, guessPassword(s.t.Context(), user), "wrong password after the restore")
	return restored
}
