//go:build e2e && linux

package recovery

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
)

// loseDisks kills the nodes and gives them empty disks. It returns the old disks by node.
func (c *cluster) loseDisks(nodes ...string) map[string]string {
	c.t.Helper()
	c.KillNodes(nodes...)
	disks := map[string]string{}
	for _, node := range nodes {
		disks[node] = c.removeDisk(node)
	}
	return disks
}

func TestRecoverOnTheSurvivorRestoresALostMajority(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.fill("k", 1000)
	c.waitEqual()
	incarnation := c.BriefStatus(node0).Cluster
	c.loseDisks(node1, node2)
	c.StartNodes(node1, node2)
	c.requireNoMaster()
	c.WaitForAdvice(`arakoon cluster recover`)

	c.recoverOn(node0)
	c.requireHealed()
	require.NotEqual(t, incarnation, c.BriefStatus(node0).Cluster)

	// The two nodes that joined are now a majority. The file still names the old incarnation.
	c.KillNodes(c.Names()...)
	c.StartNodes(node1, node2)
	c.requireData()
}

func TestRecoverIsADryRunThatKeepsTheOldFilesWhenConfirmed(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.waitEqual()
	c.loseDisks(node1, node2)
	c.MustFail("cluster", "recover", node0, "--yes") // The survivor is running.
	c.StopNodes(node0)
	files := c.checksums(node0)

	report := c.MustRun("cluster", "recover", node0)
	require.Equal(t, files, c.checksums(node0), "a dry run must not change any file")
	for _, text := range []string{node1, node2, "--yes"} {
		require.Contains(t, report, text)
	}

	data := append(c.LogSegments(node0), c.StoreFile(node0))
	c.MustRun("cluster", "recover", node0, "--yes")
	kept := slices.Collect(maps.Values(c.checksums(node0)))
	for _, path := range data {
		require.Contains(t, kept, files[path], "%s must be kept", path)
	}
}

func TestRecoverRefusesWhileAClusterAnswers(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.StopNodes(node0)
	c.WaitHealthy(node1, node2)
	files := c.checksums(node0)
	require.Contains(t, c.MustFail("cluster", "recover", node0, "--yes"), "majority")
	require.Equal(t, files, c.checksums(node0))

	c.StopNodes(node1, node2)
	c.recoverOn(node1)
	c.startEmpty(node2)
	c.requireData()
	require.Contains(t, c.MustFail("cluster", "recover", node0, "--yes"), "recovered")
	require.Equal(t, files, c.checksums(node0))
}

// Revisions are lock tokens, so a second recovery from the same files must also pass every value that
// the first recovered cluster has issued.
func TestRecoverKeepsUsersAndNeverReusesRevisionsLeaseIDsOrTerms(t *testing.T) {
	t.Parallel()
	c := newCluster(t, localcluster.Options{TLS: true})
	c.bootstrap()
	users := c.addUsers()
	issued := issuedValues{leases: map[int64]bool{}}
	lease := issued.advance(c)
	c.CallEtcd("a put with a lease", func(ctx context.Context, cl harness.EtcdClient) error {
		_, err := cl.Put(ctx, &pb.PutRequest{Key: []byte("/lock"), Value: []byte("held"), Lease: lease})
		return err
	})
	c.want.etcd["/lock"] = "held"
	c.waitEqual()
	c.StopNodes(node0)
	original := c.copyDisk(node0)
	atLoss := c.want.clone()
	c.WaitHealthy(node1, node2)
	issued.advance(c) // The survivor never learns of these values.
	c.loseDisks(node1, node2)

	for range 2 {
		c.insertDisk(node0, harness.CopyDir(c.t, original))
		c.want = atLoss.clone()
		c.recoverOn(node0)
		c.StartNodes(node1, node2)
		c.requireHealed()
		require.Equal(t, users, c.users())
		c.requireRolesApply()
		c.CallEtcd("the keys of the lease", func(ctx context.Context, cl harness.EtcdClient) error {
			response, err := cl.LeaseTimeToLive(ctx, &pb.LeaseTimeToLiveRequest{ID: lease, Keys: true})
			if err == nil {
				require.Equal(t, [][]byte{[]byte("/lock")}, response.Keys)
			}
			return err
		})
		// A client that resumes from an old revision must learn that it may have missed updates.
		require.GreaterOrEqual(t, c.BriefStatus(node0).Etcd.Compacted, issued.revision)

		issued.advance(c)
		c.loseDisks(c.Names()...)
	}
}

// issuedValues records the values that etcd clients have received from all incarnations of a
// cluster.
type issuedValues struct {
	revision int64
	term     uint64
	leases   map[int64]bool
}

// advance obtains new revisions, lease IDs and terms, and compares them with all earlier ones. It
// returns the ID of a new lease.
func (v *issuedValues) advance(c *cluster) (lease int64) {
	c.t.Helper()
	firstTerm := uint64(0)
	for i := range 3 {
		if i > 0 {
			c.MoveMaster(c.runningFollower())
		}
		header := c.put("/counter", "1")
		require.Greater(c.t, header.Revision, v.revision)
		require.Less(c.t, header.Revision, int64(1e14), "Lua's JSON would round the revision")
		require.GreaterOrEqual(c.t, header.RaftTerm, v.term)
		v.revision = header.Revision
		v.term = header.RaftTerm
		if i == 0 {
			firstTerm = header.RaftTerm
		}

		c.CallEtcd("a lease", func(ctx context.Context, cl harness.EtcdClient) error {
			response, err := cl.LeaseGrant(ctx, &pb.LeaseGrantRequest{TTL: 3600})
			lease = response.GetID()
			return err
		})
		require.False(c.t, v.leases[lease], "the lease ID %x was issued twice", lease)
		v.leases[lease] = true
	}
	require.Greater(c.t, v.term, firstTerm, "the elections must raise the term")
	return lease
}

func (c *cluster) runningFollower() string {
	followers := c.namesExcept(c.Master())
	return followers[slices.IndexFunc(followers, func(node string) bool { return c.PID(node) != 0 })]
}

// addUsers enables access control. It gives "alice" a role, and a certificate without any role to
// "guest". It returns the users.
func (c *cluster) addUsers() []clusterinfo.User {
	c.t.Helper()
	ca, err := c.Authority()
	require.NoError(c.t, err)
	for _, name := range []string{"alice", "guest"} {
		require.NoError(c.t, ca.Issue(authority.Subject{Name: name}))
	}
	c.set("config/colour", "green")
	c.MustRun("user", "add", "admin")
	c.MustRun("user", "add", "alice")
	c.MustRun("role", "grant", "alice", "read", "config/")
	c.requireRolesApply()
	users := c.users()
	require.Len(c.t, users, 2)
	return users
}

func (c *cluster) users() (users []clusterinfo.User) {
	c.t.Helper()
	c.Call("the list of users", func(ctx context.Context, cl *client.Client) (err error) {
		users, err = cl.Admin().Users(ctx)
		return err
	})
	return users
}

func (c *cluster) requireRolesApply() {
	c.t.Helper()
	as := func(user string, args ...string) []string {
		return append(args, "--tls-cert", filepath.Join(filepath.Dir(c.Config().TLS.CA), user+".crt"))
	}
	require.Equal(c.t, "green\n", c.MustRun(as("alice", "get", "config/colour")...))
	require.Contains(c.t, c.MustFail(as("alice", "get", "plain")...), "denied")
	require.Contains(c.t, c.MustFail(as("guest", "get", "config/colour")...), "denied")
}
