//go:build e2e && linux

package system

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

const (
	// writerEnv holds the path of a configuration file. If it is set, the test binary calls
	// runWriter instead of running tests.
	writerEnv = "ARAKOON_E2E_WRITER"

	writeInterval = 20 * time.Millisecond // between the starts of two writes
	writeTimeout  = 10 * time.Second
)

// writerReport is the result of runWriter.
type writerReport struct {
	Acknowledged int
	Lost         int           // acknowledged writes that could not be read back
	LongestGap   time.Duration // the longest time without an acknowledgement
}

// underLoad calls f while a Go client writes to the cluster. It checks that no acknowledged write
// is lost, and that acknowledgements never pause for more than maxGap.
//
// The client is a separate process because it must resolve host names with the network's
// resolv.conf.
func (n *network) underLoad(maxGap time.Duration, f func()) {
	t := n.t
	self, err := os.Executable()
	require.NoError(t, err)
	var output bytes.Buffer
	cmd := n.shell(operatorMachine, writerEnv+"=$ARAKOON_CONFIG exec "+self)
	cmd.Stdout = &output
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	startProcess(t, cmd)
	n.waitForSuccess("arakoon get load/0")

	f()

	require.NoError(t, stdin.Close())
	require.NoError(t, cmd.Wait(), "the writer failed")
	var report writerReport
	require.NoError(t, json.Unmarshal(output.Bytes(), &report))
	t.Logf("%d writes acknowledged, %d lost, longest gap %v", report.Acknowledged, report.Lost, report.LongestGap.Round(time.Millisecond))
	assert.Zero(t, report.Lost, "acknowledged writes were lost")
	assert.LessOrEqual(t, report.LongestGap, maxGap, "longest time without an acknowledgement")
}

// runWriter writes new keys until standard input is closed. It then reads the acknowledged keys
// back, and prints a writerReport as JSON.
func runWriter(configPath string) error {
	c, err := newClient(configPath)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		_, _ = io.Copy(io.Discard, os.Stdin)
	}()

	w := &writer{client: c}
	w.run(ctx)
	lost, err := w.countLost()
	if err != nil {
		return fmt.Errorf("reading the acknowledged keys: %w", err)
	}
	return json.NewEncoder(os.Stdout).Encode(writerReport{Acknowledged: len(w.keys), Lost: lost, LongestGap: w.longestGap})
}

// newClient returns a client that knows the nodes only by the host names in a configuration file.
func newClient(configPath string) (*client.Client, error) {
	file, _, err := config.LoadClient(configPath)
	if err != nil {
		return nil, err
	}
	cfg := client.Config{Cluster: file.ClusterID}
	if cfg.TLS, err = client.LoadTLS(file.TLS.CA, file.TLS.Cert, file.TLS.Key); err != nil {
		return nil, err
	}
	for _, n := range file.Nodes {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.Name, Addresses: []string{fmt.Sprint(n.IPs[0], ":", n.ClientPort)}})
	}
	return client.New(cfg)
}

// writer stores keys whose value is the key itself.
type writer struct {
	client *client.Client

	mu         sync.Mutex
	keys       []string // the acknowledged keys
	lastAck    time.Time
	longestGap time.Duration
}

// run starts a write every writeInterval until ctx ends, without waiting for earlier writes.
func (w *writer) run(ctx context.Context) {
	var writes sync.WaitGroup
	w.lastAck = time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		writes.Go(func() { w.write(fmt.Sprint("load/", i)) })
		time.Sleep(writeInterval)
	}
	end := time.Now()
	writes.Wait()
	w.longestGap = max(w.longestGap, end.Sub(w.lastAck)) // A gap that is still open also counts.
}

func (w *writer) write(key string) {
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
	defer cancel()
	if w.client.Set(ctx, key, []byte(key)) != nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.keys = append(w.keys, key)
	w.longestGap = max(w.longestGap, time.Since(w.lastAck))
	w.lastAck = time.Now()
}

func (w *writer) countLost() (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
	defer cancel()
	lost := 0
	for keys := range slices.Chunk(w.keys, 500) {
		values, err := w.client.MultiGetOption(ctx, keys)
		if err != nil {
			return 0, err
		}
		for i, key := range keys {
			if string(values[i].Bytes) != key {
				lost++
			}
		}
	}
	return lost, nil
}
