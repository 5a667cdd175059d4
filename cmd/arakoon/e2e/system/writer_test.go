//go:build outside && names

package system

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

const (
	patience    = time.Minute           // for whatever must happen in the end
	writePeriod = 20 * time.Millisecond // between the beginnings of two writes, whatever becomes of them
	writeLimit  = 10 * time.Second      // for each; so 500 are under way at most
	writerLine  = "acknowledged=%d lost=%d gap_ms=%d\n"
)

// underLoad calls f while a Go client writes that knows only the names in the operator's file. No
// acknowledged write may be lost, and none may follow the one before by more than longestGap.
func (n *network) underLoad(name string, longestGap time.Duration, f func()) {
	self, err := os.Executable()
	require.NoError(n, err)
	var out bytes.Buffer
	writer := n.shell(office, "OUTSIDE_WRITER=$ARAKOON_CONFIG exec "+self+" -test.run=^TestWriteUntilInputEnds$")
	writer.Stdout, writer.Stderr = &out, &out
	input, err := writer.StdinPipe()
	require.NoError(n, err)
	require.NoError(n, writer.Start())
	n.Cleanup(func() {
		if writer.Process.Kill() == nil { // the test has failed before its end
			n.Logf("the client: %v: %s", writer.Wait(), &out)
		}
	})
	n.await("arakoon get load/0")
	f()
	require.NoError(n, input.Close())
	require.NoError(n, writer.Wait(), "the client failed: %s", &out)
	n.judge(name, out.String(), longestGap)
}

func (n *network) judge(name, said string, longestGap time.Duration) {
	var acknowledged, lost, gap int64
	_, err := fmt.Sscanf(said, writerLine, &acknowledged, &lost, &gap)
	require.NoError(n, err, "the client said: %s", said)
	figures += fmt.Sprintf(" %[1]s_writes=%d %[1]s_lost=%[3]d %[1]s_gap_ms=%[4]d", name, acknowledged, lost, gap)
	require.Zero(n, lost, "acknowledged writes are lost")
	require.LessOrEqual(n, gap, longestGap.Milliseconds(), "for so many ms no write was acknowledged")
}

// TestWriteUntilInputEnds is the client of underLoad, in a process on another machine; by itself it
// does nothing.
func TestWriteUntilInputEnds(t *testing.T) {
	if os.Getenv("OUTSIDE_WRITER") == "" {
		return
	}
	w := &writer{client: clientOf(t, os.Getenv("OUTSIDE_WRITER"))}
	ctx, stop := context.WithCancel(t.Context())
	go func() { _, _ = io.Copy(io.Discard, os.Stdin); stop() }()
	w.run(ctx)
	fmt.Printf(writerLine, len(w.keys), w.lost(t), w.gap.Milliseconds())
}

func clientOf(t *testing.T, path string) *client.Client {
	file, _, err := config.LoadClient(path)
	require.NoError(t, err)
	cfg := client.Config{Cluster: file.ClusterID}
	cfg.TLS, err = client.LoadTLS(file.TLS.CA, file.TLS.Cert, file.TLS.Key)
	require.NoError(t, err)
	for _, n := range file.Nodes {
		cfg.Nodes = append(cfg.Nodes, client.Node{Name: n.Name, Addresses: []string{fmt.Sprint(n.IPs[0], ":", n.ClientPort)}})
	}
	c, err := client.New(cfg)
	require.NoError(t, err)
	return c
}

// writer stores keys, each with itself as the value.
type writer struct {
	client *client.Client

	mu   sync.Mutex
	keys []string  // acknowledged
	last time.Time // of the newest acknowledgement
	gap  time.Duration
}

// run writes until ctx ends. A gap that is still open then counts.
func (w *writer) run(ctx context.Context) {
	var writes sync.WaitGroup
	w.last = time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		writes.Go(func() { w.set(fmt.Sprint("load/", i)) })
		time.Sleep(writePeriod)
	}
	ended := time.Now()
	writes.Wait()
	w.gap = max(w.gap, ended.Sub(w.last))
}

func (w *writer) set(key string) {
	ctx, cancel := context.WithTimeout(context.Background(), writeLimit)
	defer cancel()
	if w.client.Set(ctx, key, []byte(key)) != nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.keys, w.gap, w.last = append(w.keys, key), max(w.gap, time.Since(w.last)), time.Now()
}

// lost counts the acknowledged keys that the cluster lacks.
func (w *writer) lost(t *testing.T) (count int) {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for keys := range slices.Chunk(w.keys, 500) {
		values, err := w.client.MultiGetOption(ctx, keys)
		require.NoError(t, err, "the acknowledged keys can't be read")
		for i, key := range keys {
			if string(values[i].Bytes) != key {
				count++
			}
		}
	}
	return count
}
