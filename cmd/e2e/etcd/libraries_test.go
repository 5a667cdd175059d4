//go:build e2e

package etcd

import (
	"bufio"
	"context"
	"encoding/xml"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.etcd.io/etcd/api/v3/version"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

const (
	// etcd3gwTests is the number of etcd3gw's tests that pass against the real etcd.
	etcd3gwTests = 23
	// npmEtcd3Tests is the number of tests of the npm package etcd3 that need users.
	npmEtcd3Tests = 17
	// blockedTime is how long a queued contender must keep waiting to count as excluded.
	blockedTime = time.Second
	// librariesTimeout limits one test of a library, including the start of its interpreter.
	librariesTimeout = 3 * harness.Timeout
)

func etcd3gwPython(t *testing.T) string {
	return filepath.Join(harness.Pip(t, etcd3gwPackage, "pytest==9.2.0", "testtools==2.9.2", "oslotest==6.2.0"), "python")
}

// pythonEtcdCommand returns the command line of the foreign client that uses python-etcd3 and grpcio.
func pythonEtcdCommand(t *testing.T) []string {
	// The generated code in python-etcd3 does not load with a later version of protobuf.
	bin := harness.Pip(t, "etcd3=="+pythonEtcdVersion, "grpcio=="+grpcioVersion, "protobuf==3.20.3")
	return []string{filepath.Join(bin, "python"), "testdata/clients/python_etcd3.py"}
}

// javaCommand returns the command line that compiles and runs a source file with jetcd.
func javaCommand(t *testing.T, source string) []string {
	harness.RequireTools(t, "java", "javac")
	return []string{"java", "-XX:TieredStopAtLevel=1", "-Xmx256m", "-cp", harness.Maven(t, jetcdArtifact), source}
}

// TestEtcd3gwSuitePasses runs the tests that OpenStack's client ships with. They support neither TLS
// nor passwords.
func TestEtcd3gwSuitePasses(t *testing.T) {
	security{}.onBothStores(t, func(t *testing.T, l login) {
		passed, output := runEtcd3gwSuite(t, l)
		t.Logf("%d tests passed", passed)
		assert.Equal(t, etcd3gwTests, passed, output)
	})
}

// TestControlEtcd3gwSuiteWithoutServerIsDetected covers a trap of that suite, which skips its tests
// and exits with status 0 if the port does not respond to HTTP.
func TestControlEtcd3gwSuiteWithoutServerIsDetected(t *testing.T) {
	ports, err := localcluster.FreePorts(1)
	require.NoError(t, err)
	passed, output := runEtcd3gwSuite(t, login{urls: []string{fmt.Sprint("http://127.0.0.1:", ports[0])}})
	assert.Less(t, passed, etcd3gwTests, output)
}

// runEtcd3gwSuite fails the test if one of etcd3gw's tests fails. It returns the number of tests that
// were not skipped.
func runEtcd3gwSuite(t *testing.T, l login) (passed int, output string) {
	python := etcd3gwPython(t)
	ctx, cancel := context.WithTimeout(t.Context(), librariesTimeout)
	defer cancel()
	dir := t.TempDir()
	_, port, _ := strings.Cut(l.addresses()[0], ":")
	cmd := exec.CommandContext(ctx, python, "-B", "-m", "pytest", "-p", "no:cacheprovider", "--junitxml=report.xml", "--pyargs", "etcd3gw.tests.test_etcd3gw")
	cmd.Dir = dir
	cmd.Env = append(l.environment(), "TOOZ_TEST_HTTP_URL="+l.urls[0], "TOOZ_TEST_ETCD_PORT="+port)
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)

	text, err := os.ReadFile(filepath.Join(dir, "report.xml"))
	require.NoError(t, err)
	var report struct {
		Suite struct {
			Tests   int `xml:"tests,attr"`
			Skipped int `xml:"skipped,attr"`
		} `xml:"testsuite"`
	}
	require.NoError(t, xml.Unmarshal(text, &report))
	return report.Suite.Tests - report.Suite.Skipped, string(out)
}

// TestNpmEtcd3TestsWithUsersPass runs those tests of the npm package etcd3 that manage users and roles or log in.
func TestNpmEtcd3TestsWithUsersPass(t *testing.T) {
	harness.RequireTools(t, "node")
	installed := harness.Npm(t, "etcd3@"+npmEtcd3Version, "@grpc/grpc-js@1.14.7", "mocha@10.8.2", "chai@4.5.0",
		"chai-subset@1.6.0", "chai-as-promised@7.1.2", "sinon@9.2.4")
	test := func(t *testing.T, c *harness.Operator) {
		// The tests expect the layout of their repository, in which they are in lib/test and have certificates.
		dir := t.TempDir()
		require.NoError(t, os.CopyFS(filepath.Join(dir, "lib"), os.DirFS(filepath.Join(installed, "etcd3/lib/src"))))
		node := c.Config().Nodes[0]
		for name, target := range map[string]string{
			"node_modules":                installed,
			"proto":                       filepath.Join(installed, "etcd3/proto"),
			"src/test/certs/certs/ca.crt": c.Config().TLS.CA,
			"src/test/certs/certs/etcd0.localhost.crt":   node.TLSCert,
			"src/test/certs/private/etcd0.localhost.key": node.TLSKey,
		} {
			require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(dir, name)), 0o755))
			require.NoError(t, os.Symlink(target, filepath.Join(dir, name)))
		}
		ctx, cancel := context.WithTimeout(t.Context(), librariesTimeout)
		defer cancel()
		cmd := exec.CommandContext(ctx, "node", "node_modules/mocha/bin/mocha.js", "--exit", "--timeout=30s",
			"--require=lib/test/_setup.js", "--grep=roles and auth|cancelled upon creation",
			"lib/test/roles.test.js", "lib/test/watch.test.js")
		cmd.Dir = dir
		// gRPC's library passes the host as the server name of TLS, for which Node.js 26 refuses an IP address.
		cmd.Env = []string{"PATH=" + os.Getenv("PATH"), fmt.Sprint("ETCD_ADDR=localhost:", node.EtcdPort),
			"ETCD_VERSION=" + version.Version}
		out, err := cmd.CombinedOutput()
		t.Logf("%s", out)
		require.NoError(t, err)
		assert.Contains(t, string(out), fmt.Sprintf(" %d passing", npmEtcd3Tests))
	}
	// The tests have no client certificate, and delete all users. The cluster must therefore not begin with an admin.
	configure := func(t *testing.T) *harness.Operator {
		c := harness.NewOperator(t, localcluster.Options{Etcd: true, TLS: true, Lease: leasePeriod})
		admitClientsWithoutCertificate(t, c)
		return c
	}
	if !testing.Short() {
		t.Run(realEtcd.name, func(t *testing.T) {
			c := configure(t)
			s := security{tls: true}
			s.deployEtcd(t, c, s.login(c), nil)
			test(t, c)
		})
	}
	t.Run(arakoon.name, func(t *testing.T) {
		c := configure(t)
		require.NoError(t, arakoonCluster{c.Cluster}.startAll(t.Context()))
		test(t, c)
	})
}

func admitClientsWithoutCertificate(t *testing.T, c *harness.Operator) {
	t.Helper()
	require.NoError(t, c.Edit(func(text string) string {
		return substitute(t, text, "tls_service_validate_peer = true", "tls_service_validate_peer = false")
	}))
}

// TestJetcdAndGoClientExcludeEachOther lets jetcd, which calls the Lock and Election services, compete
// with etcd's concurrency package, which builds the same primitives from keys and watches.
func TestJetcdAndGoClientExcludeEachOther(t *testing.T) {
	test := func(t *testing.T, l login) {
		c := startContest(t, l, javaCommand(t, "testdata/clients/Jetcd.java"))
		c.checkLock("app/lock")
		c.checkElection("app/election")
		if l.user != "" {
			assert.Contains(t, c.foreign.call("lock other/lock"), "permission denied")
			assert.Contains(t, c.foreign.call("campaign other/election java"), "permission denied")
		}
	}
	t.Run("plaintext", func(t *testing.T) { security{}.onBothStores(t, test) })
	t.Run("password", func(t *testing.T) { security{tls: true, user: "app", prefix: "app/"}.onBothStores(t, test) })
}

// TestRustClientLogsInAndLocks uses Rust's etcd-client through its Python binding, which has no TLS.
// The client logs in on one member and sends its next call to any other.
func TestRustClientLogsInAndLocks(t *testing.T) {
	python := filepath.Join(harness.Pip(t, "etcd-client-py=="+rustClientVersion), "python")
	command := []string{python, "testdata/clients/rust_client.py"}
	security{user: "app", prefix: "app/"}.onBothStores(t, func(t *testing.T, l login) {
		c := startContest(t, l, command)
		c.checkLock("app/lock")
		assert.Contains(t, c.foreign.call("lock other/lock"), "permission denied")

		l.password = "wrong"
		response := startForeignClient(c.ctx, t, l, command).call("lock app/lock")
		assert.Contains(t, response, "invalid user ID or password")
	})
}

// TestOversizedMetadataIsRefusedAsNotExecuted uses grpcio, which turns an HTTP status without a gRPC
// status into UNKNOWN. That code would mean that the put may have been executed.
func TestOversizedMetadataIsRefusedAsNotExecuted(t *testing.T) {
	command := pythonEtcdCommand(t)
	ctx, cancel := context.WithTimeout(t.Context(), librariesTimeout)
	defer cancel()
	_, l := security{}.deployArakoon(t)
	python := startForeignClient(ctx, t, l, command)
	python.mustCall("watch later")
	for _, size := range []int{9_000, 20_000} {
		response := python.call(fmt.Sprint("put-with-metadata refused ", size))
		assert.Contains(t, response, "RESOURCE_EXHAUSTED", "%d bytes", size)
		python.mustCall("put accepted")
	}
	// The library does not restart a watch, so the event shows that the connection has stayed open.
	python.mustCall("put later")
	assert.Equal(t, "later", python.call("next-event"))
	refused, err := l.dial(t).Get(ctx, "refused")
	require.NoError(t, err)
	assert.Zero(t, refused.Count)
}

// foreignClient is a running program of testdata/clients. The program reads one command per line, and
// prints one line when the command has finished: "ok", a value, or "error" and a description.
type foreignClient struct {
	t         *testing.T
	input     io.Writer
	responses chan string
}

// startForeignClient starts a program that is killed when ctx or the test ends.
func startForeignClient(ctx context.Context, t *testing.T, l login, args []string) *foreignClient {
	t.Helper()
	ctx, cancel := context.WithCancel(ctx)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Env = l.environment()
	var stderr strings.Builder
	cmd.Stderr = &stderr
	input, err := cmd.StdinPipe()
	require.NoError(t, err)
	output, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	c := &foreignClient{t: t, input: input, responses: make(chan string, 1)}
	go func() {
		defer close(c.responses)
		for lines := bufio.NewScanner(output); lines.Scan(); {
			c.responses <- lines.Text()
		}
	}()
	t.Cleanup(func() {
		cancel()
		for response := range c.responses {
			t.Errorf("unexpected response %q", response)
		}
		_ = cmd.Wait() // reports that the program was killed
		if t.Failed() {
			t.Logf("standard error of %s:\n%s", args[len(args)-1], &stderr)
		}
	})
	return c
}

// begin sends a command, and returns the channel that receives its response.
func (c *foreignClient) begin(command string) <-chan string {
	c.t.Helper()
	_, err := fmt.Fprintln(c.input, command)
	require.NoError(c.t, err)
	return c.responses
}

func (c *foreignClient) call(command string) string {
	c.t.Helper()
	response, ok := <-c.begin(command)
	require.True(c.t, ok, "the program exited or timed out during %q", command)
	return response
}

func (c *foreignClient) mustCall(command string) {
	c.t.Helper()
	require.Equal(c.t, "ok", c.call(command), command)
}

// contest is a foreign client and a Go client that compete for the same locks and elections.
type contest struct {
	t       *testing.T
	ctx     context.Context
	foreign *foreignClient
	session *concurrency.Session
}

func startContest(t *testing.T, l login, command []string) contest {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), librariesTimeout)
	t.Cleanup(cancel)
	session, err := concurrency.NewSession(l.dial(t), concurrency.WithContext(ctx))
	require.NoError(t, err)
	return contest{t: t, ctx: ctx, foreign: startForeignClient(ctx, t, l, command), session: session}
}

// checkLock passes a lock from the foreign client to the Go client and back.
func (c contest) checkLock(name string) {
	mutex := concurrency.NewMutex(c.session, name)
	c.foreign.mustCall("lock " + name)
	c.handOver(name, beginInGo(func() error { return mutex.Lock(c.ctx) }), func() { c.foreign.mustCall("unlock") })
	c.handOver(name, c.foreign.begin("lock "+name), func() { require.NoError(c.t, mutex.Unlock(c.ctx)) })
	require.ErrorIs(c.t, mutex.TryLock(c.ctx), concurrency.ErrLocked)
	c.foreign.mustCall("unlock")
	require.Zero(c.t, c.contenders(name))
}

// checkElection passes the leadership from the foreign client to the Go client and back. Both clients
// must see each leader's value.
func (c contest) checkElection(name string) {
	election := concurrency.NewElection(c.session, name)
	requireLeader := func(value string) {
		c.t.Helper()
		response, err := election.Leader(c.ctx)
		require.NoError(c.t, err)
		require.Equal(c.t, value, string(response.Kvs[0].Value))
		require.Equal(c.t, value, c.foreign.call("leader "+name))
		require.Equal(c.t, value, c.foreign.call("next-observed"))
	}
	// jetcd derives the class of these exceptions from the text of the server's error.
	require.Contains(c.t, c.foreign.call("leader "+name), "NoLeaderException")
	c.foreign.mustCall("campaign " + name + " first")
	c.foreign.mustCall("observe " + name)
	requireLeader("first")
	c.foreign.mustCall("proclaim second")
	requireLeader("second")

	c.handOver(name, beginInGo(func() error { return election.Campaign(c.ctx, "go") }), func() { c.foreign.mustCall("resign") })
	requireLeader("go")
	require.Contains(c.t, c.foreign.call("proclaim stale"), "NotLeaderException")

	c.handOver(name, c.foreign.begin("campaign "+name+" third"), func() { require.NoError(c.t, election.Resign(c.ctx)) })
	requireLeader("third")
}

// handOver checks that a contender queues behind the holder of name, and succeeds only after release.
func (c contest) handOver(name string, contender <-chan string, release func()) {
	c.t.Helper()
	requireWaiting := func(d time.Duration) {
		c.t.Helper()
		select {
		case response := <-contender:
			require.FailNow(c.t, "the contender did not wait for the holder", "%s: response %q", name, response)
		case <-time.After(d):
		}
	}
	for c.contenders(name) < 2 {
		requireWaiting(harness.PollPause)
	}
	requireWaiting(blockedTime)
	release()
	require.Equal(c.t, "ok", <-contender, name)
}

// contenders returns the number of clients that hold name or wait for it.
func (c contest) contenders(name string) int64 {
	c.t.Helper()
	response, err := c.session.Client().Get(c.ctx, name+"/", clientv3.WithPrefix(), clientv3.WithCountOnly())
	require.NoError(c.t, err)
	return response.Count
}

// beginInGo is the counterpart of foreignClient.begin for a call of the Go client.
func beginInGo(call func() error) <-chan string {
	response := make(chan string, 1)
	go func() {
		if err := call(); err != nil {
			response <- "error " + err.Error()
			return
		}
		response <- "ok"
	}()
	return response
}
