//go:build e2e

package bench

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// bulkStore is a cluster of either database in BenchmarkBulk. Its nodes are numbered from 0.
type bulkStore interface {
	// Endpoints returns the address of each node's etcd API.
	Endpoints() []string
	// PIDs returns the process ID of each node, or 0 for a node that is not running.
	PIDs() []int
	Leader(ctx context.Context) (int, error)
	// Wipe kills a follower and deletes its files, so that Spawn starts it as its own replacement.
	Wipe(ctx context.Context, node int) error
	// Spawn starts a node without waiting for it.
	Spawn(node int) error

	// checkVote returns an error if a node does not vote, even though it may serve reads.
	checkVote(ctx context.Context, node int) error
	// logCatchUp logs how a replaced node has received its data.
	logCatchUp(b *testing.B, node int)
	// backupCommand returns the command that writes a backup in the store's own format, or nil if
	// the store has only the snapshots of etcdctl.
	backupCommand(file string) []string
	// restoreCommand returns the command that restores a backup to one new node.
	restoreCommand(b *testing.B, file string) []string
	// flush makes the nodes write the changes that they hold only in memory and in their logs.
	flush(b *testing.B)
	// profile saves profiles of the nodes until b ends, if the store supports harness.Profile.
	profile(b *testing.B)
}

// startBulkStore starts an empty cluster with default settings and without a memory limit.
func startBulkStore(b *testing.B, r role) bulkStore {
	if r == etcd {
		return bulkEtcd{etcdcluster.Start(b, etcdcluster.Options{Flags: []string{largeQuota}})}
	}
	binary := harness.Binary(b)
	if r == base {
		binary = baseBinary(b)
	}
	nodes := harness.NewCluster(b, localcluster.Options{Binary: binary, Etcd: true})
	harness.SetLeasePeriod(b, nodes, 0)
	startNodes(b, r, nodes)
	// A clean shutdown would spend time on a checkpoint that nobody reads.
	b.Cleanup(func() {
		assert.NoError(b, nodes.Failed())
		for _, name := range nodes.Names() {
			_ = nodes.Kill(name) // It fails only if the node is not running.
		}
	})
	return bulkArakoon{nodes: nodes, binary: binary, endpoints: enableEtcd(b, nodes)}
}

type bulkEtcd struct{ *etcdcluster.Cluster }

// A member that is not added as a learner votes from its start.
func (bulkEtcd) checkVote(context.Context, int) error { return nil }

// A new member serves clients only after it has published its addresses. If that request is lost, the
// member repeats it after 7 s, so the measured time can include a wait.
func (e bulkEtcd) logCatchUp(b *testing.B, node int) {
	log, err := os.ReadFile(e.LogPath(node))
	require.NoError(b, err)
	log = log[bytes.LastIndex(log, []byte("starting an etcd server"))+1:]
	b.Logf("snapshots installed: %d; timeouts of 7 s before the member was published: %d",
		bytes.Count(log, []byte(`"applied snapshot"`)), len(publishTimeout.FindAll(log, -1)))
}

// publishTimeout does not match the attempts that fail at once, which a member repeats without a wait.
var publishTimeout = regexp.MustCompile(`failed to publish local member.*"error":"[^"]*(timed out|deadline exceeded)`)

func (bulkEtcd) backupCommand(string) []string { return nil }

func (bulkEtcd) restoreCommand(b *testing.B, file string) []string {
	return []string{etcdcluster.Etcdutl(b), "snapshot", "restore", file, "--data-dir", filepath.Join(harness.Dir(b), "data")}
}

// etcd writes its changes every 100 ms.
func (bulkEtcd) flush(*testing.B) {}

func (bulkEtcd) profile(*testing.B) {}

type bulkArakoon struct {
	nodes     *localcluster.Cluster
	binary    string
	endpoints []string
}

func (a bulkArakoon) Endpoints() []string { return a.endpoints }

func (a bulkArakoon) PIDs() (pids []int) {
	for _, name := range a.nodes.Names() {
		pids = append(pids, a.nodes.PID(name))
	}
	return pids
}

func (a bulkArakoon) Leader(ctx context.Context) (int, error) {
	master, err := harness.WaitMaster(ctx, a.nodes)
	return slices.Index(a.nodes.Names(), master), err
}

func (a bulkArakoon) Wipe(_ context.Context, node int) error {
	name := a.nodes.Names()[node]
	if err := a.nodes.Kill(name); err != nil {
		return err
	}
	home := a.nodes.Config().Node(name).Home
	if err := os.RemoveAll(home); err != nil {
		return err
	}
	return os.Mkdir(home, 0o755)
}

func (a bulkArakoon) Spawn(node int) error { return a.nodes.Start(a.nodes.Names()[node]) }

func (a bulkArakoon) checkVote(ctx context.Context, node int) error {
	page, err := a.nodes.Brief(ctx, a.nodes.Names()[node])
	if err == nil && page.Vote != "votes" {
		return fmt.Errorf("%s has applied %d instances: %s", page.Name, page.Applied, page.Vote)
	}
	return err
}

func (a bulkArakoon) logCatchUp(b *testing.B, node int) {
	page, err := a.nodes.Brief(b.Context(), a.nodes.Names()[node])
	require.NoError(b, err)
	b.Logf("snapshots installed: %d", page.Snapshots.Installed)
}

func (a bulkArakoon) backupCommand(file string) []string {
	return []string{a.binary, "backup", "create", file, "--config", a.nodes.ConfigPath()}
}

func (a bulkArakoon) restoreCommand(b *testing.B, file string) []string {
	restored := harness.NewCluster(b, localcluster.Options{Nodes: 1, Binary: a.binary, Etcd: true})
	return []string{a.binary, "restore", file, "--config", restored.ConfigPath()}
}

func (a bulkArakoon) flush(b *testing.B) { checkpoint(b, a.nodes) }

func (a bulkArakoon) profile(b *testing.B) { harness.Profile(b, a.nodes) }

// mustRun runs a command that must succeed.
func mustRun(b *testing.B, command ...string) {
	_, err := harness.Output("", command[0], command[1:]...)
	require.NoError(b, err)
}
