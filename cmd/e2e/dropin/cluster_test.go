//go:build e2e

package dropin

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/etcdcluster"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
)

func TestThreeNodesFromVariablesSurviveTheLossOfTheMasterAndOfADisk(t *testing.T) {
	all := newMembers(t, 3, "http", "http")
	start(all...)
	require.NoError(t, harness.Poll(t.Context(), timeout, func() error {
		list := all[0].etcdctl("member", "list")
		if slices.ContainsFunc(all, func(m *member) bool { return !strings.Contains(list, m.clients) }) {
			return errors.New(list)
		}
		return nil
	}))
	all[0].etcdctl("put", "k1", "a")
	all[0].moveMaster("m1")
	all[1].process.Kill()
	all[2].etcdctl("put", "k2", "b")
	start(all[1])

	// The first member returns empty, and its variables still describe a new cluster.
	all[0].process.Kill()
	require.NoError(t, os.RemoveAll(all[0].dir))
	start(all[0])
	require.Contains(t, all[0].arakoon("status"), "healthy")
	all[2].process.Kill()
	all[0].etcdctl("put", "k3", "c")

	// As in etcd, the initial flags no longer matter.
	all[0].set("INITIAL_CLUSTER=m0=" + all[0].peers)
	all[1].set("INITIAL_CLUSTER=", "INITIAL_CLUSTER_TOKEN=", "INITIAL_ADVERTISE_PEER_URLS=")
	all[2].set("INITIAL_CLUSTER_STATE=existing", "INITIAL_CLUSTER_TOKEN=another")
	all[0].process.Kill()
	all[1].process.Kill()
	start(all...)
	for _, m := range all {
		require.Equal(t, "a\nb\nc", m.etcdctl("get", "--prefix", "k", "--print-value-only"))
	}
	all[0].arakoon("member", "remove", "m2")
	all[2].process.Kill()
	require.Contains(t, all[0].arakoon("status"), "healthy")
}

func TestANodeThatEveryMemberListsMustStillBeAdded(t *testing.T) {
	all := newMembers(t, 3, "http", "http")
	first := *all[0]
	first.set("INITIAL_CLUSTER=m0=" + first.peers)
	start(&first)
	first.etcdctl("put", "key", secret)
	first.process.Kill()
	all[1].set("INITIAL_CLUSTER_STATE=existing")
	all[2].set("INITIAL_CLUSTER_STATE=existing")
	start(all[0])
	for i, m := range all[1:] {
		m.launch()
		m.requireExitWithoutData(term.ExitConfig)
		require.Contains(t, m.log(), "run etcdctl member add "+m.name)
		all[0].addMember(m.peers)
		m.requireRejoin(i + 2)
	}
	all[0].arakoon("node", "can-stop", "m0")
	all[0].process.Kill()
	require.Equal(t, secret, all[2].etcdctl("get", "key", "--print-value-only"))
}

// The command and the variables are those of the Compose files of Milvus and APISIX.
func TestAComposeFileRunsWithAVolumeThatEveryoneCanWrite(t *testing.T) {
	if os.Getenv("TEST_ETCDCTL") == "" { // the isolated process cannot download modules
		t.Setenv("TEST_ETCDCTL", etcdcluster.Etcdctl(t))
	}
	binary, inside := harness.Isolate(t)
	if !inside {
		return
	}
	m := &member{t: t, binary: harness.NamedEtcd(t, binary), dir: filepath.Join(harness.Dir(t), "etcd")}
	require.NoError(t, os.Mkdir(m.dir, 0o700))
	require.NoError(t, os.Chmod(m.dir, 0o777))
	m.env = []string{"KUBERNETES_SERVICE_HOST=192.0.2.1"}
	m.set("AUTO_COMPACTION_MODE=revision", "AUTO_COMPACTION_RETENTION=1000", "QUOTA_BACKEND_BYTES=4294967296",
		"SNAPSHOT_COUNT=50000", "ENABLE_V2=true")
	for _, advertised := range []string{"http://127.0.0.1:2379", "http://0.0.0.0:2379"} {
		m.launch("-advertise-client-urls="+advertised, "-listen-client-urls", "http://0.0.0.0:2379", "--data-dir", m.dir)
		m.waitReady()
		eventually(t, os.Getenv("TEST_ETCDCTL"), "endpoint", "health")
		eventually(t, os.Getenv("TEST_ETCDCTL"), "put", "key", "value")
		require.NotContains(t, eventually(t, os.Getenv("TEST_ETCDCTL"), "member", "list"), "0.0.0.0")
		require.Contains(t, m.log(), "ignored in revision mode")
		m.process.Kill()
	}
}

func TestASingleNodeNotifiesSystemdAndIsManagedThroughItsClientURL(t *testing.T) {
	m := newMembers(t, 1, "http", "http")[0]
	systemd := m.listenAsSystemd()
	m.set("LISTEN_PEER_URLS=http://localhost:0", "INITIAL_ADVERTISE_PEER_URLS=", "INITIAL_CLUSTER=", "VERSION=3.5.0")
	start(m)
	require.Regexp(t, "^READY=1\n", systemd())
	require.Regexp(t, `^etcd Version: 3\.7\.`, eventually(t, m.binary, "--version"))

	admin := []string{"-H", "Arakoon-Node: m0", "-H", "Arakoon-Cluster: token"}
	for _, path := range []string{"/metrics", "/livez", "/readyz", "/health?serializable=true"} {
		require.Equal(t, "200", httpStatus(m.metricsURL+path), path)
	}
	for _, path := range []string{"/", "/keys", "/statusz", "/acknowledge", "/v3/kv/range", "/debug/pprof/"} {
		for _, method := range []string{"-XGET", "-XPOST"} {
			require.Equal(t, "404", httpStatus(append(admin, method, m.metricsURL+path)...), path)
		}
	}
	require.Equal(t, "404", httpStatus(append(admin, m.clients+"/debug/pprof/")...))
	_, refusal := harness.Output("", etcdcluster.Etcdctl(t), "downgrade", "validate", "3.6", "--endpoints", m.clients)
	require.ErrorContains(t, refusal, "is not supported. Next: ")
	require.NotRegexp(t, fileAdvice, refusal.Error())

	m.arakoon("backup", "create", m.dir+".backup")
	require.Equal(t, "200", httpStatus(append(admin, "-XPOST", m.clients+"/acknowledge")...))
	m.arakoon("user", "add", "admin", "--token-file", m.dir+".token")
	require.Equal(t, "401", httpStatus(append(admin, "-XPOST", m.clients+"/acknowledge")...))
	m.arakoon("node", "acknowledge", "m0", "--token-file", m.dir+".token")

	require.NoError(t, m.process.Signal(syscall.SIGTERM))
	<-m.process.Exited()
	require.ErrorContains(t, m.process.Running(), "exit status 0")
	require.NotContains(t, m.log(), "fatal")

	// A test fixture may choose new ports for every start.
	moved := newMembers(t, 1, "http", "http")[0]
	moved.set("DATA_DIR=" + m.dir)
	start(moved)
	require.Contains(t, moved.arakoon("user", "list", "--token-file", m.dir+".token"), "admin")
}

// The commit index of the last update is not on disk when the node is killed.
func TestASerializableReadAfterAKillReturnsTheLastUpdate(t *testing.T) {
	m := newMembers(t, 1, "http", "http")[0]
	start(m)
	client := &http.Client{Timeout: timeout, Transport: &http.Transport{DisableKeepAlives: true}}
	call := func(method, request string) (string, error) {
		response, err := client.Post(m.clients+"/v3/kv/"+method, "application/json", strings.NewReader(request))
		if err != nil {
			return "", err
		}
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if response.StatusCode != http.StatusOK {
			return "", fmt.Errorf("%s: %s", response.Status, body)
		}
		return string(body), err
	}
	for round := range 10 {
		value := `"value":"` + base64.StdEncoding.EncodeToString(fmt.Append(nil, "round ", round)) + `"`
		_, err := call("put", `{"key":"aw==",`+value+`}`)
		require.NoError(t, err)
		m.process.Kill()
		m.launch()

		// The reads follow each other without a pause, because the first one must arrive during the election.
		var read string
		for deadline := time.Now().Add(timeout); read == ""; {
			read, err = call("range", `{"key":"aw==","serializable":true}`)
			require.NoError(t, m.process.Running())
			require.True(t, time.Now().Before(deadline), "no read has succeeded: %v", err)
		}
		require.Contains(t, read, value)
		m.waitReady()
	}
}

func TestPeersThatRunEtcdAreRefusedAndASnapshotMovesTheData(t *testing.T) {
	all := newMembers(t, 3, "http", "http")
	ours := all[0].binary
	for _, m := range all {
		m.binary = etcdcluster.Binary(t)
	}
	start(all...)
	m := all[0]
	m.etcdctl("put", "key", "value")
	m.process.Kill()
	m.binary = ours
	m.requireRefusal("runs etcd")
	require.NoError(t, os.RemoveAll(filepath.Join(m.dir, "member")))
	m.requireRefusal("runs etcd")

	snapshot := filepath.Join(harness.Dir(t), "etcd.db")
	require.Equal(t, "key\nvalue", all[1].etcdctl("get", "key"))
	all[1].etcdctl("snapshot", "save", snapshot)
	for _, m := range all {
		m.binary = ours
	}
	restoreAndWait(all, snapshot)
	start(all[1:]...)
	require.Equal(t, "key\nvalue", all[2].etcdctl("get", "key"))
}

func TestEtcdRefusesOurDirectory(t *testing.T) {
	for _, walDir := range []string{"", filepath.Join(harness.Dir(t), "wal")} {
		m := newMembers(t, 1, "http", "http")[0]
		m.set("WAL_DIR=" + walDir)
		start(m)
		m.etcdctl("put", "key", "value")
		m.process.Kill()

		etcd := *m
		etcd.binary = etcdcluster.Binary(t)
		etcd.launch()
		select {
		case <-etcd.process.Exited():
		case <-time.After(timeout):
		}
		require.Contains(t, etcd.log(), "invalid database")
		require.Error(t, etcd.process.Running())
		start(m)
		require.Equal(t, "key\nvalue", m.etcdctl("get", "key"))
	}
}

func TestALinkToEtcdsMissingVolumeIsRefused(t *testing.T) {
	m := newMembers(t, 1, "http", "http")[0]
	require.NoError(t, os.Mkdir(m.dir, 0o700))
	require.NoError(t, os.Symlink("unmounted/member", filepath.Join(m.dir, "member")))
	m.requireRefusal("may hold data of etcd")
}

func TestOnlyASingleMemberKeepsItsStoredName(t *testing.T) {
	for _, size := range []int{1, 2} {
		all := newMembers(t, size, "http", "http")
		start(all...)
		m := all[0]
		m.etcdctl("put", "key", "value")
		m.process.Kill()
		m.set("NAME=other", "INITIAL_CLUSTER=other="+m.peers)
		if size == 1 {
			start(m)
			require.Equal(t, "key\nvalue", m.etcdctl("get", "key"))
			continue
		}
		m.launch()
		<-m.process.Exited()
		require.Contains(t, m.log(), "T101")
	}
}

// The members of the other tests share the address that the command dials by mistake.
func TestMembersOnDifferentAddressesAreChangedThroughTheirURLs(t *testing.T) {
	all := newMembers(t, 3, "http", "http")
	for _, m := range all {
		for i := range m.env {
			m.env[i] = strings.ReplaceAll(m.env[i], "127.0.0.1", "127.0.0.2")
		}
		m.clients = strings.ReplaceAll(m.clients, "127.0.0.1", "127.0.0.2")
	}
	start(all...)
	all[0].moveMaster("m0")
	all[2].process.Kill()
	all[1].arakoon("member", "remove", "m2")
}

func TestARestoredMemberServesAloneOnRequest(t *testing.T) {
	all := newMembers(t, 3, "http", "http")
	start(all...)
	m := all[0]
	m.etcdctl("put", "key", "value")
	_, err := harness.Output("", harness.Binary(t), "--endpoints", m.clients, "node", "serve-alone", m.name)
	require.ErrorContains(t, err, "not waiting for voters")
	snapshot := filepath.Join(harness.Dir(t), "etcd.db")
	m.etcdctl("snapshot", "save", snapshot)

	restoreAndWait(all, snapshot)
	_, err = harness.Output("", harness.Binary(t), "--endpoints", m.clients, "node", "serve-alone", m.name)
	require.NoError(t, err)
	require.Equal(t, "key\nvalue", m.etcdctl("get", "key"))
	start(all[1:]...)
	require.Equal(t, "key\nvalue", all[2].etcdctl("get", "key"))
}

// restoreAndWait follows the guide: it stops all members, gives them empty directories, and restores a snapshot
// on the first one. It starts only that member, and checks that it waits for the others.
func restoreAndWait(all []*member, snapshot string) {
	first := all[0]
	t := first.t
	dir := harness.Dir(t)
	for _, m := range all {
		m.process.Kill()
		m.dir = filepath.Join(dir, m.name)
		m.set("DATA_DIR="+m.dir, "INITIAL_CLUSTER_STATE=existing")
	}
	out, err := runWith(t, first.env, "restore", snapshot)
	require.NoError(t, err, out)
	first.requirePlaceholder()

	first.launch()
	require.NoError(t, first.process.Poll(t.Context(), timeout, func() error {
		// The exit status reports that there is no master.
		out, _ := exec.Command(harness.Binary(t), "status", "--endpoints", first.clients).CombinedOutput()
		if !strings.Contains(string(out), "node serve-alone "+first.name) {
			return errors.New(string(out))
		}
		return nil
	}))
	_, err = harness.Output("", etcdcluster.Etcdctl(t), "endpoint", "health", "--endpoints", first.clients)
	require.ErrorContains(t, err, "is unhealthy")
}

func TestAMajorityBootstrapsWithoutAMemberOnRequest(t *testing.T) {
	running := newMembers(t, 3, "http", "http")[:2]
	for _, m := range running {
		m.set("BOOTSTRAP_WITHOUT=m2")
	}
	start(running...)
	running[0].etcdctl("put", "key", "value")
}

// The flags are read from etcd's source, because its help omits some, and building three releases takes long.
func TestEveryFlagOfEtcdIsKnown(t *testing.T) {
	definition := regexp.MustCompile(`fs\.(\w*)Var\(\s*[\w.&*]+(?:\([^()]*(?:\([^()]*\))?[^()]*\))?,\s*"([\w-]+)"`)
	for _, version := range []string{"v3.5.0", "v3.5.37", "v3.6.18", "v3.7.5"} {
		out, err := harness.Output(t.TempDir(), "go", "mod", "download", "-json", "go.etcd.io/etcd/server/v3@"+version)
		require.NoError(t, err)
		var module struct{ Dir string }
		require.NoError(t, json.Unmarshal([]byte(out), &module))
		source, err := harness.Output(module.Dir, "cat", "etcdmain/config.go", "embed/config.go")
		require.NoError(t, err)
		flags := definition.FindAllStringSubmatch(source, -1)
		// One further call defines the leftovers of etcd 0.4 in a loop.
		require.Len(t, flags, len(regexp.MustCompile(`fs\.\w*Var\(`).FindAllString(source, -1))-1)
		args := []string{"etcd", "--feature-gates=A=true"} // defined in another package
		for _, flag := range flags {
			args = append(args, "--"+flag[2])
			if flag[1] != "Bool" {
				args = append(args, "value")
			}
		}
		out, err = harness.Output("", harness.Binary(t), args...) // one of the flags is --version
		require.NoError(t, err)
		require.Contains(t, out, "etcd Version")
	}
}

// The entry point of Bitnami's image starts a member that has data, and acts on the first of these two messages.
func TestTheLogShowsWhetherARestartedNodeIsStillAMember(t *testing.T) {
	const connected = "established TCP streaming connection with remote peer"
	const removed = "the member has been permanently removed from the cluster"
	all := newMembers(t, 3, "http", "http")
	start(all...)
	all[0].waitVoters(3)
	m := all[2]
	m.process.Kill()
	m.launch()
	m.waitLog(connected)

	id := all[0].idOf(m.name)
	m.process.Kill()
	all[0].etcdctl("member", "remove", id)
	m.launch()
	m.waitLog(removed)
	require.NotContains(t, m.log(), connected)
}
