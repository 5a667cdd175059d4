//go:build e2e

package bench

import (
	"context"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/load"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// echoEnv is the environment variable that makes the test binary run as the echo server.
const echoEnv = "ARAKOON_BENCH_ECHO_SERVER"

// The frames of the echo server have the same sizes as those of a read.
var (
	echoRequest  = wire.AppendQuery(nil, wire.Consistency{}, command.Get{Key: strings.Repeat("k", load.KeyBytes)})
	echoResponse = wire.AppendQueryResult(nil, wire.OpGet, command.QueryResult{Value: make([]byte, valueBytes)})
)

// startEcho starts a process that sends a fixed response to each request, with one goroutine per
// connection. Its rate shows the limit of the machine's network stack and scheduler.
func startEcho(b *testing.B, clients int) side {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(b, err)
	defer listener.Close()
	socket, err := listener.File()
	require.NoError(b, err)
	defer socket.Close()
	self, err := os.Executable()
	require.NoError(b, err)

	cmd := exec.Command(self)
	cmd.Env = append(cmd.Environ(), echoEnv+"=1")
	cmd.ExtraFiles = []*os.File{socket}
	cmd.Stderr = os.Stderr
	stdin, err := cmd.StdinPipe()
	require.NoError(b, err)
	require.NoError(b, cmd.Start())
	b.Cleanup(func() {
		assert.NoError(b, stdin.Close())
		assert.NoError(b, cmd.Wait())
	})

	address := listener.Addr().String()
	closed := rawload.ClosedLoop{
		Router:  rawload.NewRouter(func(context.Context) (string, error) { return address, nil }),
		Clients: clients,
		Source: func(frame []byte, _ *rand.Rand) ([]byte, rawload.Shape) {
			return append(frame, echoRequest...), rawload.Bytes
		},
		Recorder: load.NewRecorder(),
	}
	return side{
		role:      echo,
		pids:      []int{cmd.Process.Pid},
		masterPID: func(context.Context) (int, error) { return cmd.Process.Pid, nil },
		start:     func(ctx context.Context) (workload, error) { return closed.Start(ctx), nil },
	}
}

// serveEcho serves the listener that startEcho passed as file descriptor 3. It returns when its
// standard input is closed, so the server cannot outlive the benchmark.
func serveEcho() {
	listener, err := net.FileListener(os.NewFile(3, "listener"))
	if err != nil {
		log.Fatalf("echo server: %v", err)
	}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				log.Fatalf("echo server: %v", err)
			}
			go echoOn(conn)
		}
	}()
	_, _ = io.Copy(io.Discard, os.Stdin)
}

func echoOn(conn net.Conn) {
	defer conn.Close()
	prologue := wire.AppendPrologue(nil, "")
	if _, err := io.ReadFull(conn, prologue); err != nil {
		return
	}
	request := make([]byte, len(echoRequest))
	for {
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		if _, err := conn.Write(echoResponse); err != nil {
			return
		}
	}
}
