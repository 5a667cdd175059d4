//go:build e2e

package faults

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// memberChange removes a node, adds a node, or replaces one with the other.
type memberChange struct{ remove, add string }

// currentMaster, as the node to remove, stands for the master at the time of the change.
const currentMaster = "the master"

func (c memberChange) args() []string {
	switch {
	case c.remove == "":
		return []string{"member", "add", c.add}
	case c.add == "":
		return []string{"member", "remove", c.remove}
	default:
		return []string{"member", "replace", c.remove, c.add}
	}
}

// TestMembershipChangesKeepClusterAvailable changes the members under clients that are configured
// with the original nodes only. No operation may be refused, and only a node that has been removed
// and killed may leave an outcome unknown.
func TestMembershipChangesKeepClusterAvailable(t *testing.T) {
	tests := []struct {
		name    string
		cluster localcluster.Options
		// datacentre is the datacentre of the added nodes, if any.
		datacentre string
		changes    []memberChange
	}{
		{
			name: "replace-all-nodes",
			changes: []memberChange{
				{remove: "arakoon_0", add: "new_0"},
				{remove: "arakoon_1", add: "new_1"},
				{remove: "arakoon_2", add: "new_2"},
			},
		},
		{
			name:    "grow-and-shrink",
			cluster: localcluster.Options{Nodes: 1},
			changes: []memberChange{
				{add: "new_0"}, {add: "new_1"}, {add: "new_2"}, {add: "new_3"},
				{remove: "new_1"}, {remove: currentMaster},
			},
		},
		{
			name: "move-datacentre",
			cluster: localcluster.Options{
				Nodes:       4,
				Datacentres: []string{"east", "east", "west", "west"},
				Settings:    []localcluster.Setting{{Key: "quorum_rule", Value: "locality"}},
			},
			datacentre: "north",
			changes: []memberChange{
				{remove: "arakoon_2", add: "new_0"},
				{remove: "arakoon_3", add: "new_1"},
			},
		},
	}
	forEachTransport(t, func(t *testing.T, useTLS bool) {
		for _, test := range tests {
			t.Run(test.name, func(t *testing.T) {
				test.cluster.TLS = useTLS
				s := startScenario(t, test.cluster)
				s.startLoad(t, workloadOptions{config: s.cluster.ClientConfig(), clients: 16, timeout: longTimeout})
				page, err := s.cluster.Brief(t.Context(), s.master(t))
				require.NoError(t, err)
				require.NoError(t, harness.SetGlobal(s.cluster, localcluster.Setting{Key: "cluster_incarnation", Value: page.Cluster}))

				var gaps []time.Duration
				for _, change := range test.changes {
					s.round(t, strings.Join(change.args(), " "), func() {
						gaps = append(gaps, s.changeMembers(t, change, test.datacentre))
					})
				}
				logTimes(t, "longest gap between acknowledgements per change (targets: median 50ms, maximum one lease period)", gaps)
				s.finish(t)
				require.NoError(t, s.load.checkAvailable())
				if test.datacentre != "" {
					s.requireDatacentreHasAllData(t, test.datacentre)
				}
				s.verifyFiles(t)
			})
		}
	})
}

// changeMembers makes one change, and kills the removed node as soon as the command returns. It
// returns the longest time without an acknowledged update during the change.
func (s *scenario) changeMembers(t *testing.T, change memberChange, datacentre string) time.Duration {
	if change.remove == currentMaster {
		change.remove = s.master(t)
	}
	s.load.Acks.MeasureFrom(time.Now())
	if change.add != "" {
		require.NoError(t, s.cluster.Add(change.add, datacentre))
		require.NoError(t, s.cluster.Start(change.add))
		s.waitFor(t, change.add+" to respond", func() error {
			_, err := s.cluster.Brief(t.Context(), change.add)
			return err
		})
	}
	s.command(t, change.args()...)
	if change.remove != "" {
		s.load.stoppedNodes.Store(change.remove, true)
		require.NoError(t, s.cluster.Kill(change.remove))
		require.NoError(t, harness.DropNode(s.cluster, change.remove))
	}
	waitAck(t, s.load.Acks.Next())
	gap := s.load.Acks.LongestGap(time.Now())

	voters := slices.Collect(maps.Keys(s.voters(t)))
	require.ElementsMatch(t, s.cluster.Names(), voters, "the running nodes must be the voters when the command returns")
	s.waitNodeHealth(t)
	return gap
}

// requireDatacentreHasAllData kills all nodes of an idle cluster. "arakoon cluster check-datacentre" must then
// show that the disks of one datacentre hold the cluster's final content.
func (s *scenario) requireDatacentreHasAllData(t *testing.T, datacentre string) {
	page, err := s.cluster.Status(t.Context(), s.cluster.Names()[0])
	require.NoError(t, err)
	for _, name := range s.cluster.Names() {
		require.NoError(t, s.cluster.Kill(name))
	}
	var proof struct {
		Complete bool
		Through  struct {
			Digest string `json:"content_digest"`
		}
	}
	out := s.command(t, "cluster", "prove", datacentre, "-o", "json")
	require.NoError(t, json.Unmarshal(out, &proof))
	require.True(t, proof.Complete, "the proof is incomplete: %s", out)
	require.Equal(t, page.ContentDigest, proof.Through.Digest)
}
