//go:build e2e && linux

package monitoring

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// fault is a failure that must make an alert rule fire.
type fault struct {
	rule    string
	name    string
	cluster string // The faults of one cluster are injected one after the other.
	// inject causes the fault, and registers its repair with t.Cleanup.
	inject func(t *testing.T, c *target)
}

var faults = []fault{
	{"ArakoonNodeDown", "follower killed", votesCluster, kill(victim)},
	{"ArakoonNoVoteToSpare", "one of three killed", votesCluster, kill(victim)},
	{"ArakoonLinkBroken", "messaging port on another address", votesCluster, hideMessagingPort},
	{"ArakoonNoVoteToSpare", "messaging port on another address", votesCluster, hideMessagingPort},
	{"ArakoonNoMaster", "two of three killed", votesCluster, kill(secondNode, victim)},
	{"ArakoonVoterWithoutVote", "disk wiped without a majority", votesCluster, wipeWithoutMajority},
	{"ArakoonIncident", "history given up by a recovery", votesCluster, abandonVictim},
	{"ArakoonHistoriesConflict", "two of three disks rolled back", votesCluster, restartStaleMajority},
	{"ArakoonMasterChangesOften", "master released repeatedly", adminCluster, releaseMasterRepeatedly},
	{"ArakoonCertificate", "expires in ten days", adminCluster, shortenCertificates},
	{"ArakoonCertificate", "peer without TLS", adminCluster, restartPeerWithoutTLS},
	{"ArakoonMemberChangeStuck", "dead learner promoted", adminCluster, promoteDeadLearner},
	{"ArakoonFollowerLags", "file system frozen", diskCluster, freezeDisk},
	{"ArakoonDiskSlow", "file system frozen", diskCluster, freezeDisk},
	{"ArakoonDiskSlow", "file system frozen intermittently", diskCluster, slowDownDisk},
	{"ArakoonDiskNearlyFull", "15 percent free", diskCluster, fillDisk(diskSize * 15 / 100)},
	{"ArakoonDiskFull", "1 MiB free", diskCluster, fillDisk(1 << 20)},
	{"ArakoonSizeLimit", "7 of 8 MiB", adminCluster, approachSizeLimit},
	{"ArakoonFileLost", "store moved away", filesCluster, moveStore},
	{"ArakoonSnapshotFailing", "temporary file blocked", filesCluster, blockSnapshot},
	{"ArakoonFileDescriptors", "200 clients with a limit of 256", filesCluster, exhaustDescriptors},
	{"ArakoonDamageRepaired", "store corrupted", filesCluster, corruptStore},
	{"ArakoonDataDamaged", "memory corrupted", filesCluster, corruptMemory},
	{"ArakoonMessageTooLarge", "response of 70 MiB", clientsCluster, readCopies(10)},
	{"ArakoonClientsWaiting", "responses not read", clientsCluster, readCopies(4)},
	{"ArakoonTransfersStalled", "responses not read", clientsCluster, readCopies(4)},
	{"ArakoonUpdateResponsesDropped", "responses not read", clientsCluster, ignoreUpdateResponses},
	{"ArakoonBackupFailing", "follower with a directory of its own", backupCluster, separateDestination},
	{"ArakoonBackupFailing", "master without a destination", backupCluster, leadWithoutDestination},
	{"ArakoonBackupFailing", "destination unmounted", backupCluster, unmountDestination},
	{"ArakoonBackupOverdue", "destination unmounted", backupCluster, unmountDestination},
}

func kill(nodes ...string) func(*testing.T, *target) {
	return func(t *testing.T, c *target) {
		t.Cleanup(func() { assert.NoError(t, harness.StartAll(c.Cluster)) })
		for _, node := range nodes {
			require.NoError(t, c.Kill(node))
		}
	}
}

// hideMessagingPort breaks the links to the victim, but not those from it.
func hideMessagingPort(t *testing.T, c *target) {
	const section = "[" + victim + "]\n"
	const hidden = section + "messaging_listen = 127.0.0.2\n"
	restartWithChange := func(from, to string) {
		require.NoError(t, c.Edit(func(text string) string { return strings.Replace(text, from, to, 1) }))
		c.restart(t, victim)
	}
	t.Cleanup(func() { restartWithChange(hidden, section) })
	restartWithChange(section, hidden)
}

// wipeWithoutMajority gives the victim an empty disk while no majority exists to restore its vote.
func wipeWithoutMajority(t *testing.T, c *target) {
	kill(secondNode, victim)(t, c)
	c.startEmpty(t, victim)
}

// abandonVictim resolves a conflict in favour of the other two nodes, so that the victim keeps updates that the
// recovered cluster lacks.
func abandonVictim(t *testing.T, c *target) {
	rollBackMajority(t, c)
	c.recoverOn(t, firstNode)
	c.startEmpty(t, secondNode)
	t.Cleanup(func() {
		c.startEmpty(t, victim)
		for _, node := range c.Names() {
			assert.NoError(t, c.poll(func() error { return c.arakoon("node", "acknowledge", node) }))
		}
	})
}

// restartStaleMajority restarts the stopped majority without the victim. No running process has then seen the
// other history, but the alert must still fire.
func restartStaleMajority(t *testing.T, c *target) {
	rollBackMajority(t, c)
	require.NoError(t, c.Stop(victim))
	c.restart(t, firstNode)
	c.restart(t, secondNode)
	t.Cleanup(func() {
		c.recoverOn(t, victim)
		c.startEmpty(t, firstNode)
		c.startEmpty(t, secondNode)
	})
}

// rollBackMajority lets the other two nodes continue from older copies while the victim is down. It returns
// once the victim's history has stopped all nodes.
func rollBackMajority(t *testing.T, c *target) {
	copies := map[string]string{firstNode: t.TempDir(), secondNode: t.TempDir()}
	for node, dir := range copies {
		require.NoError(t, c.Stop(node))
		require.NoError(t, os.CopyFS(dir, os.DirFS(c.Config().Node(node).Home)))
		require.NoError(t, c.Start(node))
		require.NoError(t, c.poll(c.settle))
	}
	c.storeMarker(t, "abandoned")
	require.NoError(t, c.Kill(victim))
	for node := range copies {
		require.NoError(t, c.Kill(node))
	}
	for node, dir := range copies {
		home := c.Config().Node(node).Home
		require.NoError(t, os.RemoveAll(home))
		require.NoError(t, os.CopyFS(home, os.DirFS(dir)))
		require.NoError(t, c.Start(node))
	}
	require.NoError(t, c.poll(func() error { return c.arakoon("set", "surviving", "value") }))
	require.NoError(t, c.Start(victim))
	for _, node := range c.Names() {
		require.NoError(t, c.poll(func() error {
			status, err := c.Brief(c.ctx, node)
			if err == nil && !status.Fenced {
				return fmt.Errorf("%s has not stopped", node)
			}
			return err
		}))
	}
}

// recoverOn recovers the cluster from the files of the survivor. It stops both nodes of the stale majority first,
// because the command is refused while a running node of the same history holds more.
func (c *target) recoverOn(t *testing.T, survivor string) {
	require.NoError(t, c.Stop(firstNode))
	require.NoError(t, c.Stop(secondNode))
	require.NoError(t, c.arakoon("cluster", "recover", survivor, "--yes"))
	require.NoError(t, c.Start(survivor))
}

// startEmpty stops a node if it is running, and starts it with an empty directory.
func (c *target) startEmpty(t *testing.T, node string) {
	home := c.Config().Node(node).Home
	require.NoError(t, c.Stop(node))
	require.NoError(t, os.RemoveAll(home))
	require.NoError(t, os.Mkdir(home, 0o755))
	require.NoError(t, c.Start(node))
}

func releaseMasterRepeatedly(t *testing.T, c *target) {
	repeat(t, 500*time.Millisecond, func() {
		_ = c.arakoon("master", "release") // If it is refused, the next call retries.
	})
}

func promoteDeadLearner(t *testing.T, c *target) {
	const (
		learner = "arakoon_3"
		// exitInProgress is the exit status of a command that gave up waiting for a membership change.
		exitInProgress = 6
	)
	status, err := c.Brief(c.ctx, firstNode)
	require.NoError(t, err)
	require.NoError(t, harness.SetGlobal(c.Cluster, localcluster.Setting{Key: "cluster_incarnation", Value: status.Cluster}))
	require.NoError(t, c.Add(learner, ""))
	require.NoError(t, c.Start(learner))
	require.NoError(t, c.arakoon("member", "add", "--learner", learner))
	t.Cleanup(func() {
		assert.NoError(t, c.arakoon("member", "remove", learner))
		assert.NoError(t, harness.DropNode(c.Cluster, learner))
	})

	require.NoError(t, c.Kill(learner))
	err = c.arakoon("member", "promote", learner, "--timeout", "2s")
	var exit *exec.ExitError
	require.ErrorAs(t, err, &exit)
	require.Equal(t, exitInProgress, exit.ExitCode(), "%v", err)
}

func shortenCertificates(t *testing.T, c *target) {
	t.Cleanup(func() { assert.NoError(t, c.arakoon("tls", "renew")) })
	require.NoError(t, c.arakoon("tls", "renew", "--days", "10"))
}

func restartPeerWithoutTLS(t *testing.T, c *target) {
	const global, globalWithoutTLS = "[global]\n", "[global]\nclear_text = true\n"
	restartWithChange := func(from, to string) {
		require.NoError(t, c.Edit(func(text string) string { return strings.Replace(text, from, to, 1) }))
		c.restart(t, secondNode)
	}
	t.Cleanup(func() { restartWithChange(globalWithoutTLS, global) })
	restartWithChange(global, globalWithoutTLS)
}

func exhaustDescriptors(t *testing.T, c *target) {
	t.Cleanup(func() { c.restart(t, victim) })
	for range 200 {
		_, err := newClient(t, c.ClientConfig()).Admin().Ping(c.ctx, victim)
		require.NoError(t, err)
	}
	require.NoError(t, unix.Prlimit(c.PID(victim), unix.RLIMIT_NOFILE, &unix.Rlimit{Cur: 256, Max: 256}, nil))
}

// unmountDestination leaves an empty directory in place of the backup destination.
func unmountDestination(t *testing.T, c *target) {
	dir := c.Config().BackupDestination
	require.NoError(t, os.Rename(dir, dir+".unmounted"))
	require.NoError(t, os.Mkdir(dir, 0o700))
	t.Cleanup(func() {
		// An upload that was in flight may have written to the empty directory.
		assert.NoError(t, os.RemoveAll(dir))
		assert.NoError(t, os.Rename(dir+".unmounted", dir))
	})
}

// restartVictimWith restarts the victim with line in place of its backup_destination.
func restartVictimWith(t *testing.T, c *target, line string) {
	original := "backup_destination = " + c.Config().BackupDestination
	restartWithChange := func(from, to string) {
		require.NoError(t, c.Edit(func(text string) string { return strings.Replace(text, from, to, 1) }))
		c.restart(t, victim)
	}
	t.Cleanup(func() { restartWithChange(line, original) })
	restartWithChange(original, line)
}

func separateDestination(t *testing.T, c *target) {
	restartVictimWith(t, c, "backup_destination = "+harness.Dir(t))
}

func leadWithoutDestination(t *testing.T, c *target) {
	restartVictimWith(t, c, "# no destination")
	require.NoError(t, c.poll(func() error { return c.arakoon("master", "move", victim) }))
}
