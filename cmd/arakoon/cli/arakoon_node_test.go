package cli

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/legacy"
	"github.com/openvstorage/arakoon-go/cmd/internal/offline"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

func TestManaged_SignalsAndLogs(t *testing.T) {
	if delegateToOwnProcess(t) {
		return
	}
	statistics := arakoonNames(t)["statistic"]
	m := newManaged(t, "[levels]\ntlog_map = error", "log_config = levels\nreporting = 1\ncrash_log_sinks = n0/crash")
	m.start(0, "-autofix")
	m.awaitLog(0, "truncates a torn write at startup")
	m.await("--set k v", "")
	m.awaitLog(0, "avg_set_size: 1,")
	m.await("--statistics", "set_info: n=0 ")
	m.expect(0, "--statistics", "^"+strings.Replace(strings.Join(statistics, ":.*\n"), "op_info", "ops_info", 1)+":\n$")
	for k := range 3 {
		require.NoError(t, os.Rename("n0/log/n0.log", fmt.Sprint("n0/log/old.", k)))
		require.NoError(t, m.running[0].Process.Signal(syscall.SIGUSR1))
		m.awaitLog(0, "reopened the log files")
	}
	require.NoError(t, m.running[0].Process.Signal(syscall.SIGUSR2))
	nettest.Eventually(t, "the crash log", func() bool { return len(m.glob("n0/crash.debug.*")) == 1 })
	m.stop(0)

	all := ""
	for _, name := range append(m.glob("n0/log/old.*"), "n0/log/n0.log") {
		all += readFile(t, name)
	}
	for k, line := range strings.Split(strings.TrimSpace(all), "\n") {
		require.Equal(t, strconv.Itoa(k), strings.Split(line, " - ")[4], line)
	}
	require.NotContains(t, all, "log opened")
	require.Contains(t, readFile(t, m.glob("n0/crash.debug.*")[0]), ": tlog_map info: log opened")
}

func readFile(t *testing.T, name string) string {
	text, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(text)
}

func TestManaged_ADaemonizedNodeAppliesItsValueLimitAndRefusesNurseryCommands(t *testing.T) {
	if delegateToOwnProcess(t) {
		return
	}
	m := newManaged(t, "__tainted_max_value_size = 1024", "")
	m.expect(term.ExitConfig, "--node nosuchnode -daemonize", "not known in config")
	require.NoError(t, exec.Command("arakoon", "--node", "n0", "-daemonize").Run())
	m.awaitLog(0, "node started")
	pid, err := strconv.Atoi(regexp.MustCompile(`(\d+)/0000`).FindStringSubmatch(m.log(0))[1])
	require.NoError(t, err)
	defer func() {
		require.NoError(t, syscall.Kill(pid, syscall.SIGKILL))
		nettest.Eventually(t, "its end", func() bool { running, _ := offline.Running("n0/db"); return !running })
	}()
	require.Equal(t, "arakoon\x00--node\x00n0\x00-daemonize\x00", readFile(t, fmt.Sprintf("/proc/%d/cmdline", pid)))

	m.await("--set k "+strings.Repeat("x", 1023), "")
	m.expect(2, "--set k "+strings.Repeat("x", 1024), "unknown failure")

	c := m.connect(0)
	for _, op := range []wire.Op{wire.OpGetNurseryCfg, wire.OpGetRouting} {
		c.Send(wire.AppendCommand(nil, op))
		require.Equal(t, &command.Error{Code: command.CodeNotFound, Message: "Not_found"}, c.Receive(op).Err)
	}
	c.Send(wire.AppendCommand(nil, wire.OpGetInterval), nettest.Set("k", "v"), wire.AppendCommand(nil, wire.OpLastEntries3))
	require.Regexp(t, "^0000000000000000"+"00000000"+"20000000", c.ReadToEnd())
}

func TestManaged_ToolsOnTheFilesOfAStoppedNode(t *testing.T) {
	if delegateToOwnProcess(t) {
		return
	}
	m := newManaged(t, "", "")
	m.start(0)
	m.expect(0, "--benchmark -max_n 12 -tx_size 5 -n_clients 2", "^master\nset\nset_tx\nget\nmulti_get\nrange\nrange_entries\n$")
	require.Regexp(t, `(?s)^master: 12 in .*\nrange_entries: 12 in `, readFile(t, "c2"))
	m.expect(2, "--benchmark -scenario walk", "unknown phase")
	m.expect(0, "--set k v", "")
	m.stop(0)

	files, all := m.logFiles(0), ""
	for _, file := range files {
		all += m.expect(0, "--dump-tlog "+file+" -dump-values", `^(\d+:\(Vc \(\[.*;\],false\)\n)*$`)
	}
	require.Contains(t, all, `:(Vc ([Set            ;"k";1;"v";],false)`)
	m.expect(0, "--dump-tlog "+files[0], `^1:.*(?s:.*)Set            ;"00[01]000000000";10;"\.\.\.";`)
	m.expect(1, "--dump-tlog n0/db/999.tlog", "^problem:")
	last := files[len(files)-1]
	m.expect(1, "--strip-tlog "+last, "no marker found, not truncating")
	for _, line := range []string{"--truncate-tlog " + last, "--mark-tlog " + last + " closed:n0", "--unsafe-close-tlog " + last + " n0"} {
		m.expect(0, line, "nothing was changed")
	}
	m.expect(0, "--inspect-store n0/db/n0.db -left @k", `^0: key="@k" value="v"\nFinished iterating over db\n$`)

	require.NoError(t, exec.Command("arakoon", "--collapse-local", "n0", "1").Run())
	require.Len(t, m.logFiles(0), 1)
	m.expect(0, "--dump-store n0/head/head.db -dump-values", `(?s)^i: Some \("\d+"\)\n.*"k"\t"v"\n`)
	require.NoError(t, os.Remove("n0/db/n0.db"))
	m.start(0)
	m.await("--get k", `^"v"`)
	m.expect(1, "--dev-set-store n0/db/n0.db @k other", "stop the node")
	m.stop(0)

	// No node starts from an edited store, and a single-node cluster does not bootstrap again over
	// its head.db.
	m.wipe(0)
	out, _ := exec.Command("arakoon", "--node", "n0").CombinedOutput()
	require.Regexp(t, "arakoon cluster recover n0.*the store was restored from .*head.db", string(out))
	out, _ = exec.Command("arakoon", "cluster", "recover", "n0", "--config", "cfg/arakoon.ini").CombinedOutput()
	require.Regexp(t, `(?s)Kept:.* [1-9]\d* keys.*--yes`, string(out))
	m.expect(0, "--dev-set-store n0/head/head.db @k other", "^$")
	m.expect(0, "--dump-store n0/head/head.db -dump-values", `"k"\t"other"\n`)
	m.start(0)
	m.await("--n-values", "^0\n")
	m.awaitLog(0, "cannot be restored from head.db")
}

// n1 is a witness, and n3 a learner that is listed in the cluster option.
func TestManaged_Maintenance(t *testing.T) {
	if delegateToOwnProcess(t) {
		return
	}
	m := newManaged(t, "", "", "witness = true", "head_copy_throttling = 0.5", "learner = true")
	for k := range 4 {
		m.start(k)
	}
	m.expect(0, "--benchmark -scenario set_tx -max_n 100 -tx_size 4 -value_size 8000", "")
	m.await("--statistics", `node_is: n0=\d\d+ n1=\d\d+ n2=\d\d+ n3=\d\d+\n`)
	m.expect(0, "member ls", "3 of 3 vote")
	for k := 1; k < 4; k++ {
		m.awaitFollowing(k)
	}
	for _, line := range []string{"--optimize-db %s", "--defrag-db %s", "--copy-db-to-head %s 1", "--backup-db %s copy"} {
		m.expect(2, fmt.Sprintf(line, m.at(0)), wire.MsgOnMaster)
		m.expect(2, fmt.Sprintf(line, m.at(1)), wire.MsgOnWitness)
	}
	m.expect(0, "node backup n0 old.db", "")

	m.awaitEqual()
	m.shortens("--copy-db-to-head "+m.at(2)+" 2", 2, 2)
	m.expect(0, "--verify-db n2/head/head.db", "^100 keys")
	m.expect(0, "--delete-prefix 0", "^100\n")
	m.fill(3)
	m.awaitEqual()
	before := len(readFile(t, "n2/db/n2.db"))
	m.expect(0, "--optimize-db "+m.at(2), "^$")
	require.Less(t, len(readFile(t, "n2/db/n2.db")), before/10)

	m.injectsAsHead()
	m.shortens("--collapse-local n1 1", 1, 1)
	require.NoError(t, os.WriteFile("n0/head/head.db", []byte("of the OCaml Arakoon"), 0o600))
	m.expect(0, "--collapse-remote "+m.at(0)+" 1", "^$")
	m.expect(0, "--verify-db n0/head/head.db", "^4 keys")
	require.Equal(t, "of the OCaml Arakoon", readFile(t, "n0/head/head.db.old-1"))
	m.expect(legacy.ExitCollapse, "--collapse-remote "+m.at(0)+" 0", "0 is not acceptable")

	m.stop(1)
	m.wipe(1)
	m.start(1)
	m.awaitLog(1, "moving an old head.db aside")
	m.awaitFollowing(1)

	m.expect(0, "--collapse-local n3 1", "^$")
	m.stop(3)
	m.wipe(3)
	m.expect(0, "--set later v", "")
	m.start(3)
	m.awaitLog(3, "restored the missing store file from head.db")
	m.awaitEqual()
}

// shortens waits until the given number of a node's log files is left. Entries that the learner has
// just fetched are kept briefly.
func (m *managed) shortens(line string, k, files int) {
	m.t.Helper()
	require.Eventually(m.t, func() bool {
		code, out := m.call(line)
		return code == 0 && out == "" && len(m.logFiles(k)) == files
	}, nettest.Timeout, 200*time.Millisecond, line)
}

// awaitFollowing waits until a node is steady, and names n0 as the master.
func (m *managed) awaitFollowing(k int) {
	m.t.Helper()
	m.await(fmt.Sprint("--node-state n", k), "^Slave_steady_state\n")
	c := m.connect(k)
	nettest.Eventually(m.t, "the master's name", func() bool {
		c.Send(wire.AppendCommand(nil, wire.OpWhoMaster))
		return string(c.Receive(wire.OpWhoMaster).Option.Bytes) == "n0"
	})
}

func (m *managed) connect(k int) *nettest.RawClient {
	return nettest.Connect(m.t, &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: m.ports[2*k]})
}

// awaitEqual waits until --inspect-cluster finds equal stores on n0, n2 and n3.
func (m *managed) awaitEqual() {
	m.t.Helper()
	m.await("--inspect-cluster", "^diff ricky/n0/store.dump ricky/n2/store.dump\ndiff ricky/n0/store.dump ricky/n3/store.dump\n$")
	for _, name := range []string{"n2", "n3"} {
		require.True(m.t, readFile(m.t, "ricky/n0/store.dump") == readFile(m.t, "ricky/"+name+"/store.dump"), "the store of %s differs", name)
	}
}

// injectsAsHead tests --inject-as-head on n2, whose head.db is newer than the backup old.db.
func (m *managed) injectsAsHead() {
	m.t.Helper()
	require.NoError(m.t, os.WriteFile("garbage", []byte("no store"), 0o600))
	m.expect(legacy.ExitNewHead, "--inject-as-head garbage n2", "cannot read the new head")
	m.expect(2, "--inject-as-head old.db n2", "new head is not an improvement")
	m.expect(0, "--backup-db "+m.at(3)+" new.db", `keys at instance \d+\n$`)
	m.expect(0, "--inject-as-head new.db n2", "cp new.db n2/head/head.db\n")
	require.True(m.t, readFile(m.t, "new.db") == readFile(m.t, "n2/head/head.db"))
	m.expect(0, "--inject-as-head new.db n1 --inplace", "was not replaced")
	require.NoError(m.t, os.Rename("garbage", "n2/head/head.db"))
	m.expect(legacy.ExitOldHead, "--inject-as-head new.db n2", "cannot read the existing head")
	m.expect(0, "--inject-as-head new.db n2 --force --inplace", "mv new.db n2/head/head.db\n")
	require.NoFileExists(m.t, "new.db")
	m.expect(0, "--set after injection", "")
}

func TestManaged_NodesAreAddedThroughTheConfigurationFile(t *testing.T) {
	if delegateToOwnProcess(t) {
		return
	}
	m := newManaged(t, "lease_period_ms = 3000", "") // a new voter is admitted only after lease periods have passed
	m.start(0)
	m.fill(25)
	m.addNode("witness = true")
	m.expect(term.ExitConfig, "--node n1 -catchup-only -source-node n7", "no other nodes cooperated")
	out, err := exec.Command("arakoon", "--node", "n1", "-catchup-only", "-source-node", "n0").CombinedOutput()
	require.NoError(t, err, string(out))
	m.expect(0, "--verify-db n1/db/n1.db", "^25 keys")
	m.await("member ls", "1 of 1 vote")
	m.stop(0)
	m.start(0)
	m.start(1)
	m.awaitLog(0, "a member has become a voter")
	m.await("--expect-progress-possible", "^true")
	m.await("--set k v", "")
}

func TestManaged_AFirstStartWithoutAVoter(t *testing.T) {
	if delegateToOwnProcess(t) {
		return
	}
	m := newManaged(t, "lease_period_ms = 2000", "", "", "") // the test waits for several lease periods
	m.start(1)
	m.start(0)
	m.awaitLog(0, "waiting for n2. To bootstrap without waiting, start the other nodes with --bootstrap-without n2")
	m.expect(0, "--node-state n0", "^Start_transition\n")
	m.stop(0)
	m.start(0, "--bootstrap-without", "n2")
	m.await("--set k v", "")
	m.await("--drop-master "+m.at(0), "^$") // waits for a lease period after the election, and then for a successor
	m.start(2)
	m.awaitLog(0, "member=n2 member_id=4")
}

func TestManaged_OverIPv6(t *testing.T) {
	if delegateToOwnProcess(t) {
		return
	}
	m := newManaged(t, "", "ip = ::1")
	l, err := net.Listen("tcp", "[::1]:0")
	if err != nil { // on a machine without IPv6, the node must report the error
		out, _ := exec.Command("arakoon", "--node", "n0").CombinedOutput()
		require.Contains(t, string(out), "[::1]")
		return
	}
	require.NoError(t, l.Close())
	m.start(0)
	m.await("--set k v", "")
}
