//go:build e2e

package scale

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/consistency"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// disaster describes the loss of a datacentre.
type disaster struct {
	datacentres    []string // of each node
	quorumRule     string
	lost, survivor string // names of datacentres
	killSurvivors  bool   // whether the remaining nodes are killed instead of stopped
}

func TestSurvivingDatacentreHasAllAcknowledgedUpdates(t *testing.T) {
	rng := rand.New(rand.NewPCG(harness.Seed(t), 0))
	for _, datacentres := range [][]string{
		{"east", "east", "west"},
		{"east", "east", "west", "west"},
	} {
		for _, tc := range []struct {
			name string
			disaster
		}{
			{"east lost, west stopped", disaster{lost: "east", survivor: "west"}},
			{"west lost, east stopped", disaster{lost: "west", survivor: "east"}},
			{"east lost, west killed", disaster{lost: "east", survivor: "west", killSurvivors: true}},
			{"west lost, east killed", disaster{lost: "west", survivor: "east", killSurvivors: true}},
		} {
			tc.datacentres = datacentres
			tc.quorumRule = "locality"
			for round := range harness.Size(5, 1) {
				t.Run(fmt.Sprintf("%d nodes/%s/round %d", len(datacentres), tc.name, round+1), func(t *testing.T) {
					c, writes := tc.run(t, rng)
					p := prove(t, c, tc.survivor)
					require.True(t, p.Complete, "the proof is incomplete: %q", p.Doubts)
					require.NoError(t, p.exitErr)

					entries, err := parseDump(p.dump)
					require.NoError(t, err)
					result := writes.Compare(entries)
					require.Empty(t, result.Lost, "acknowledged updates are missing")
					require.Empty(t, result.Unexpected, "the dump has entries that were never written")
					require.NotEmpty(t, result.Found)
					t.Logf("the state at instance %d has all %d acknowledged updates", p.Through.Instance, len(result.Found))
				})
			}
		}
	}
}

// With majority quorums, the two nodes in the east can acknowledge updates on their own.
func TestControlMajorityQuorumLeavesProofIncomplete(t *testing.T) {
	d := disaster{datacentres: []string{"east", "east", "west"}, quorumRule: "majority", lost: "east", survivor: "west"}
	c, _ := d.run(t, rand.New(rand.NewPCG(harness.Seed(t), 0)))
	p := prove(t, c, d.survivor)
	require.False(t, p.Complete)
	require.Contains(t, strings.Join(p.Doubts, "\n"), "majority")
}

// run starts a cluster, and destroys a datacentre at a random time under load. It returns the
// stopped cluster and the record of the updates.
func (d disaster) run(t *testing.T, rng *rand.Rand) (*localcluster.Cluster, *consistency.Writes) {
	t.Helper()
	c := newCluster(t, localcluster.Options{
		Nodes:       len(d.datacentres),
		Datacentres: d.datacentres,
		Lease:       time.Second,
		Settings:    []localcluster.Setting{{Key: "quorum_rule", Value: d.quorumRule}},
	})
	startNodes(t, c)

	clients := make([]*client.Client, 32)
	for id := range clients {
		clients[id] = newClient(t, c)
	}
	writes := &consistency.Writes{}
	stopWriters := background(t, func(ctx context.Context) error {
		var wg sync.WaitGroup
		for id, cl := range clients {
			wg.Go(func() { writeNumbered(ctx, writes, cl, id) })
		}
		wg.Wait()
		return nil
	})
	require.NoError(t, harness.Poll(t.Context(), harness.Timeout, func() error { return writes.Acks.CheckTotal(100) }))
	sleep(t, time.Duration(200+rng.IntN(800))*time.Millisecond)

	destroyDatacentre(t, c, d.lost)
	// Updates that are in flight may still be acknowledged.
	sleep(t, 100*time.Millisecond)
	stopWriters()
	for _, node := range c.Config().Nodes {
		if d.killSurvivors && node.Datacentre == d.survivor {
			require.NoError(t, c.Kill(node.Name))
		}
	}
	stopNodes(t, c)
	return c, writes
}

// writeNumbered sends numbered updates one after the other until ctx ends, and then closes the client.
// Most updates create a new key. The others overwrite the writer's counter with their own number.
func writeNumbered(ctx context.Context, writes *consistency.Writes, cl *client.Client, id int) {
	const (
		counterEvery = 4
		failurePause = 5 * time.Millisecond
	)
	defer cl.Close()
	for n := 0; ctx.Err() == nil; n++ {
		key := fmt.Sprintf("key/%d/%d", id, n)
		value := fmt.Sprintf("%d of %d", n, id)
		if n%counterEvery == 0 {
			key = fmt.Sprintf("counter/%d", id)
			value = strconv.Itoa(n)
		}
		if writes.Set(ctx, consistency.Native{Client: cl}, key, value) != nil {
			time.Sleep(failurePause)
		}
	}
}

// destroyDatacentre kills all nodes of a datacentre at once, and moves their directories away.
func destroyDatacentre(t *testing.T, c *localcluster.Cluster, datacentre string) {
	t.Helper()
	var names []string
	for _, node := range c.Config().Nodes {
		if node.Datacentre == datacentre {
			names = append(names, node.Name)
			require.NoError(t, c.Signal(node.Name, syscall.SIGKILL))
		}
	}
	for _, name := range names {
		require.NoError(t, c.WaitExit(name))
		home := c.Config().Node(name).Home
		require.NoError(t, os.Rename(home, home+".lost"))
	}
}

// proof is the result of "arakoon cluster check-datacentre".
type proof struct {
	Complete bool     `json:"complete"`
	Doubts   []string `json:"doubts"`
	Through  struct {
		Instance uint64 `json:"instance"`
	} `json:"through"`

	dump    string // content of the dump file
	exitErr error  // not nil if the command's exit status was not 0
}

func prove(t *testing.T, c *localcluster.Cluster, datacentre string) proof {
	t.Helper()
	dumpPath := filepath.Join(c.Dir(), "proven.txt")
	cmd := exec.CommandContext(t.Context(), harness.Binary(t),
		"cluster", "prove", datacentre, "--config", c.ConfigPath(), "--dump", dumpPath, "--output", "json")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, exitErr := cmd.Output()
	p := proof{exitErr: exitErr}
	require.NoError(t, json.Unmarshal(out, &p), "%v: %v: %s", cmd, exitErr, &stderr)
	dump, err := os.ReadFile(dumpPath)
	require.NoError(t, err)
	p.dump = string(dump)
	return p
}

// parseDump parses lines that consist of a key, a tab and a value. It does not unescape them,
// because the keys and values of a writer need no escaping.
func parseDump(dump string) (map[string]string, error) {
	entries := map[string]string{}
	for line := range strings.Lines(dump) {
		key, value, ok := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		if !ok && strings.HasPrefix(line, "#") {
			continue // The first and the last line are comments.
		}
		if !ok {
			return nil, fmt.Errorf("line %q has no tab", line)
		}
		if _, exists := entries[key]; exists {
			return nil, fmt.Errorf("duplicate key %q", key)
		}
		entries[key] = value
	}
	return entries, nil
}

func TestParseDumpRejectsMalformedInput(t *testing.T) {
	entries, err := parseDump("# comment\na\tb c\nd\t\n")
	require.NoError(t, err)
	require.Equal(t, map[string]string{"a": "b c", "d": ""}, entries)
	_, err = parseDump("a\tb\na\tc\n")
	require.ErrorContains(t, err, "duplicate key")
	_, err = parseDump("a\n")
	require.ErrorContains(t, err, "has no tab")
}
