//go:build e2e

package security

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// The attacks in this file flood the master without credentials, from many addresses. The flood comes from a
// separate process with one processor and the lowest priority, so that it harms the workload only through the node.
// The process lowers its priority, and its time starts, once every address has connected. On a busy machine, it would
// otherwise spend the whole attack on a few handshakes.

const (
	floodAddresses = 1000
	// floodVariable is the environment variable that makes the test binary run a floodPlan instead of its tests.
	floodVariable = "ARAKOON_E2E_FLOOD"
	// targetP99 is the target for the latency of a user with a role.
	targetP99 = 250 * time.Millisecond
	// maxFloodResponseRate limits the bytes per second that a flood may receive. The allowance of callers without a
	// role yields less than this on any machine.
	maxFloodResponseRate = 1 << 20
	// floodStartTime limits the wait for all addresses to connect.
	floodStartTime = 30 * time.Second
	knownPassword  = "correct horse"
)

// A floodPlan describes what each source address of a flood does. It connects again if its connection ends.
type floodPlan struct {
	Address  string
	First    []byte // sent once on each connection
	Repeated []byte // then sent for as long as the node reads it
	Duration time.Duration
}

// floodResult is the output of the flooding process.
type floodResult struct {
	Addresses      int64 // number of addresses that have connected
	Connections    int64
	BytesPerSecond int64 // rate at which responses arrived
}

func httpGet(path string) []byte { return fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: a\r\n\r\n", path) }

func loginRequest(password string) []byte {
	return post("/v3/auth/authenticate", fmt.Sprintf(`{"name":%q,"password":%q}`, writerUser, password))
}

// unfinishedLogins announces logins of 60,000 bytes, and sends one byte of each. They must not take the memory for
// small requests.
func unfinishedLogins(a *attacker, node string) floodPlan {
	begun := message(make([]byte, 60_000))[:6]
	return floodPlan{Address: a.etcdAddress(node), First: openCalls(1, pb.Auth_Authenticate_FullMethodName, begun, nil)}
}

// repeatedHTTP pipelines a request, so that the node has more work with it than the attacker.
func repeatedHTTP(address func(*attacker, string) string, request []byte) func(*attacker, string) floodPlan {
	return func(a *attacker, node string) floodPlan {
		return floodPlan{Address: address(a, node), Repeated: bytes.Repeat(request, 100)}
	}
}

// repeatedSettings sends frames that the node must acknowledge, but that never become a call.
func repeatedSettings(a *attacker, node string) floodPlan {
	frames := bytes.Repeat(appendFrame(nil, settingsFrame, 0, 0, nil), 500)
	return floodPlan{Address: a.etcdAddress(node), First: openCalls(0, "", nil, nil), Repeated: frames}
}

// resetCalls starts and cancels calls, and then ends the connection with an invalid frame.
func resetCalls(a *attacker, node string) floodPlan {
	calls := openCalls(300, pb.Auth_Authenticate_FullMethodName, nil, resetCall)
	return floodPlan{Address: a.etcdAddress(node), First: appendFrame(calls, dataFrame, 0, 0, nil)}
}

func repeatedCommand(op wire.Op) func(*attacker, string) floodPlan {
	return func(a *attacker, node string) floodPlan {
		commands := bytes.Repeat(wire.AppendCommand(nil, op), 500)
		// The node responds to a batch only at its end, so a single command shows that the flood is being served.
		return floodPlan{Address: a.cluster.Address(node), First: wire.AppendCommand(a.prologue(), op), Repeated: commands}
	}
}

// refusedPeers completes TLS handshakes that the messaging port then refuses.
func refusedPeers(a *attacker, node string) floodPlan { return floodPlan{Address: a.peerAddress(node)} }

// heldCall opens a call without credentials and never sends its request. The node must not wait for it forever.
func heldCall(ctx context.Context, a *attacker) {
	conn, err := a.withCertificate(noCertificate).dial(ctx, a.etcdAddress(a.master(ctx)))
	require.NoError(a.t, err)
	_, err = conn.Write(openCalls(1, pb.Auth_Authenticate_FullMethodName, nil, nil))
	require.NoError(a.t, err)
	a.hits.Add(1)
	require.NoError(a.t, conn.SetReadDeadline(time.Now().Add(20*time.Second)))
	if _, err := io.Copy(io.Discard, conn); errors.Is(err, os.ErrDeadlineExceeded) {
		a.reportf("a call without credentials stayed open for 20 s")
	}
}

// floodWithoutRole returns an attack that floods the master. The client ports admit callers without a certificate.
func floodWithoutRole(name string, prepare func(a *attacker, node string) floodPlan) attack {
	setup := func(ctx context.Context, a *attacker) {
		optional := strings.NewReplacer("tls_service_validate_peer = true", "tls_service_validate_peer = false")
		require.NoError(a.t, a.cluster.Edit(optional.Replace))
		require.NoError(a.t, a.newClient(ctx, a.clientConfig()).Admin().SetPassword(ctx, writerUser, knownPassword))
		a.killAll()
		startNodes(ctx, a)
		require.NoError(a.t, harness.WaitHealthy(ctx, a.cluster))
	}
	at := attack{name: "flood-of-" + name, users: true, defaultLeasePeriod: true, setup: setup, finite: true,
		duration: 30 * time.Second, shortDuration: shortDurationWithUsers}
	at.run = func(ctx context.Context, a *attacker) {
		master := a.master(ctx)
		plan := prepare(a, master)
		plan.Duration = at.durationWith(true)
		a.observeFlood(ctx, master, plan)
	}
	return at
}

// observeFlood runs a flood beside a user's puts, a known client's logins, and health probes.
func (a *attacker) observeFlood(ctx context.Context, node string, plan floodPlan) {
	knownAddress, unknownAddress := net.IPv4(127, 0, 0, 3), net.IPv4(127, 0, 0, 4)
	logIn := a.expectOK(knownAddress, a.etcdAddress(node), loginRequest(knownPassword))
	require.NoError(a.t, logIn(ctx))

	observing, cancel := context.WithCancel(ctx)
	defer cancel()
	w := &workload{cancel: cancel}
	writer := a.withKeyOf(writerUser).newEtcdClient(ctx, node)
	w.add(observing, "a put of 20 kB", fastPace, func(ctx context.Context) error {
		_, err := writer.Put(ctx, &pb.PutRequest{Key: []byte(dataPrefix), Value: make([]byte, 20_000)})
		return err
	})
	w.add(observing, "a login from a known address", slowPace, logIn)
	w.add(observing, "an admin probe from a known address", slowPace,
		a.expectOK(knownAddress, a.adminAddress(node), httpGet("/readyz")))
	w.add(observing, "an etcd probe from an unknown address", slowPace,
		a.expectOK(unknownAddress, a.etcdAddress(node), httpGet("/readyz")))
	w.add(observing, "an admin probe from an unknown address", slowPace,
		a.expectOK(unknownAddress, a.adminAddress(node), httpGet("/livez")))
	result := a.runFloodProcess(ctx, plan)
	w.stop()

	a.checkNoErrors(w)
	for _, each := range w.workers {
		a.t.Logf("%s: %d times, p99 %v", each.name, len(each.latencies), each.p99())
	}
	harness.LogAtMost(a.t, "p99 latency of a user with a role", w.workers[0].p99(), targetP99)
	a.hits.Add(result.Connections)
	rate := result.BytesPerSecond
	a.t.Logf("the flood opened %d connections from %d addresses, and received %d KiB/s",
		result.Connections, result.Addresses, rate>>10)
	require.True(a.t, rate > 0 || len(plan.Repeated) == 0, "the port refused the flood before it served any of it")
	if result.Addresses < floodAddresses {
		a.reportf("only %d addresses took part in the flood", result.Addresses)
	}
	if rate > maxFloodResponseRate {
		a.reportf("%w: it received %d KiB/s", errFloodServed, rate>>10)
	}
}

// p99 returns the 99th percentile of the worker's latencies. It must be called after the workload has stopped.
func (w *worker) p99() time.Duration {
	if len(w.latencies) == 0 {
		return w.longestGap
	}
	slices.Sort(w.latencies)
	return w.latencies[len(w.latencies)*99/100].Round(time.Millisecond)
}

// expectOK returns an operation that sends an HTTP request on a new connection without a certificate.
func (a *attacker) expectOK(source net.IP, address string, request []byte) func(context.Context) error {
	return func(ctx context.Context) error {
		code, err := a.withCertificate(noCertificate).statusOf(ctx, source, address, request)
		if err == nil && code != http.StatusOK {
			return fmt.Errorf("status %d", code)
		}
		return err
	}
}

// statusOf sends an HTTP request on a new connection, and returns the status of the response.
func (a *attacker) statusOf(ctx context.Context, source net.IP, address string, request []byte) (int, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	conn, err := a.dialFrom(ctx, source, address)
	if err != nil {
		return 0, fmt.Errorf("connecting: %w", err)
	}
	if _, err := conn.Write(request); err != nil {
		return 0, err
	}
	response, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		return 0, err
	}
	return response.StatusCode, nil
}

func (a *attacker) runFloodProcess(ctx context.Context, plan floodPlan) (result floodResult) {
	self, err := os.Executable()
	require.NoError(a.t, err)
	encoded, err := json.Marshal(plan)
	require.NoError(a.t, err)
	process := exec.CommandContext(ctx, self)
	process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	process.Env = append(os.Environ(), "GOMAXPROCS=1", floodVariable+"=1")
	process.Stdin = bytes.NewReader(encoded)
	process.Stderr = os.Stderr
	output, err := process.Output()
	require.NoError(a.t, err)
	require.NoError(a.t, json.Unmarshal(output, &result))
	return result
}

// floodMain is the main function of the flooding process. It reads a floodPlan and prints a floodResult.
func floodMain() error {
	var plan floodPlan
	if err := json.NewDecoder(os.Stdin).Decode(&plan); err != nil {
		return err
	}
	a := (&attacker{}).withCertificate(noCertificate)
	// The default key exchange would take most of the little CPU time that this process gets.
	a.tls.CurvePreferences = []tls.CurveID{tls.X25519}
	// More concurrent handshakes would evict each other on the ports that have few slots for them.
	a.handshakes = make(chan struct{}, 128)
	var addresses, connections, received atomic.Int64
	began := time.Now()
	go times(floodAddresses, func(i int) {
		countAddress := sync.OnceFunc(func() { addresses.Add(1) })
		for ; ; time.Sleep(retryPause) {
			if conn, err := a.dialFrom(context.Background(), pool{sources: floodAddresses}.source(i), plan.Address); err == nil {
				countAddress()
				connections.Add(1)
				plan.use(conn, &received)
			}
		}
	})
	for addresses.Load() < floodAddresses && time.Since(began) < floodStartTime {
		time.Sleep(retryPause)
	}
	// The process has a group to itself. On Linux, PRIO_PROCESS would change only one thread.
	if err := syscall.Setpriority(syscall.PRIO_PGRP, 0, 19); err != nil {
		return err
	}
	time.Sleep(plan.Duration)
	rate := int64(float64(received.Load()) / time.Since(began).Seconds())
	return json.NewEncoder(os.Stdout).Encode(floodResult{addresses.Load(), connections.Load(), rate})
}

// use floods one connection until it ends.
func (p floodPlan) use(conn net.Conn, received *atomic.Int64) {
	socket := guard.Socket(conn)
	defer func() { _ = socket.Close() }()
	_ = socket.SetWriteBuffer(16 << 10) // by default, all connections together would buffer gigabytes
	go func() {
		_, err := conn.Write(p.First)
		for err == nil && len(p.Repeated) > 0 {
			_, err = conn.Write(p.Repeated)
		}
	}()
	buffer := make([]byte, 16<<10)
	for {
		n, err := conn.Read(buffer)
		received.Add(int64(n))
		if err != nil {
			return
		}
	}
}
