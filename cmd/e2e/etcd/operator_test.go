//go:build e2e

package etcd

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// defaultPeriod stands for a configuration file that has no lease period.
const defaultPeriod time.Duration = 0

// startArakoon starts three nodes with etcd ports. Unlike in package localcluster, a zero
// opts.Lease leaves the lease period to the server's default.
func startArakoon(t *testing.T, opts localcluster.Options) arakoonCluster {
	t.Helper()
	opts.Etcd = true
	c := arakoonCluster{harness.NewCluster(t, opts)}
	t.Cleanup(func() { assert.NoError(t, c.nodes.Failed()) })
	harness.SetLeasePeriod(t, c.nodes, opts.Lease)
	require.NoError(t, c.startAll(t.Context()))
	c.waitHealthy(t)
	return c
}

func (c arakoonCluster) name(i int) string { return c.nodes.Names()[i] }

func (c arakoonCluster) status(t *testing.T, i int) (page admin.StatusPage) {
	t.Helper()
	waitFor(t, func() (err error) {
		page, err = c.nodes.Brief(t.Context(), c.name(i))
		return err
	})
	return page
}

func (c arakoonCluster) waitHealthy(t *testing.T) {
	t.Helper()
	require.NoError(t, harness.WaitHealthy(t.Context(), c.nodes))
}

// command runs an arakoon command of the working tree that must succeed, and returns its output.
func (c arakoonCluster) command(t *testing.T, args ...string) string {
	t.Helper()
	out, err := harness.Output("", harness.Binary(t), append(args, "--config", c.nodes.ConfigPath())...)
	require.NoError(t, err)
	return out
}

// moveMaster makes member i the master. The master refuses the request while the member is behind,
// so the command is repeated.
func (c arakoonCluster) moveMaster(t *testing.T, i int) {
	t.Helper()
	binary := harness.Binary(t)
	waitFor(t, func() error {
		if c.status(t, i).Serving {
			return nil
		}
		_, err := harness.Output("", binary, "--config", c.nodes.ConfigPath(), "master", "move", c.name(i))
		return errors.Join(fmt.Errorf("%s is not the master", c.name(i)), err)
	})
}

// waitSuccessor waits until a member other than old serves as master.
func (c arakoonCluster) waitSuccessor(t *testing.T, old int) {
	t.Helper()
	waitFor(t, func() error {
		for _, i := range membersExcept(old) {
			if c.status(t, i).Serving {
				return nil
			}
		}
		return fmt.Errorf("no node has replaced %s as master", c.name(old))
	})
}

// elections returns how often the members have become master since their processes started.
func (c arakoonCluster) elections(t *testing.T) int {
	t.Helper()
	count := 0
	for _, i := range allMembers() {
		count += int(c.status(t, i).Counters["elections"])
	}
	return count
}

func leaderOf(t *testing.T, c cluster) int {
	t.Helper()
	leader, err := c.Leader(t.Context())
	require.NoError(t, err)
	return leader
}

func allMembers() []int { return []int{0, 1, 2} }

func membersExcept(member int) []int { return slices.Delete(allMembers(), member, member+1) }

// waitFor fails the test unless check returns nil within harness.Timeout.
func waitFor(t *testing.T, check func() error) {
	t.Helper()
	require.NoError(t, harness.Poll(t.Context(), harness.Timeout, check))
}
