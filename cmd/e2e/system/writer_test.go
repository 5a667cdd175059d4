//go:build e2e && linux

package system

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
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
	Acknowledged int64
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

// runWriter starts a write of a new key every writeInterval, without waiting for earlier writes. When
// standard input is closed, it reads the acknowledged keys back, and prints a writerReport as JSON.
func runWriter(configPath string) error {
	c, err := newClient(configPath)
	if err != nil {
		return err
	}
	defer c.Close()
	running, stop := context.WithCancel(context.Background())
	go func() {
		defer stop()
		_, _ = io.Copy(io.Discard, os.Stdin)
	}()

	store := consistency.Native{Client: c}
	var writes consistency.Writes
	var inFlight sync.WaitGroup
	writes.Acks.MeasureFrom(time.Now())
	for i := 0; running.Err() == nil; i++ {
		inFlight.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
			defer cancel()
			key := fmt.Sprint("load/", i)
			_ = writes.Set(ctx, store, key, key) // Failures matter only if they cause a gap.
		})
		time.Sleep(writeInterval)
	}
	end := time.Now()
	inFlight.Wait()

	ctx, cancel := context.WithTimeout(context.Background(), harness.Timeout)
	defer cancel()
	lost, err := writes.Lost(ctx, store)
	if err != nil {
		return fmt.Errorf("reading the acknowledged keys: %w", err)
	}
	report := writerReport{Acknowledged: writes.Acks.Total(), Lost: len(lost), LongestGap: writes.Acks.LongestGap(end)}
	return json.NewEncoder(os.Stdout).Encode(report)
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
