//go:build e2e && linux

package soak

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/server/admin"
)

// victim specifies the role of the node that a fault affects.
type victim int

const (
	anyNode victim = iota
	master
	follower
)

// fault is one kind of fault. Its inject function fails the test unless the fault took effect.
type fault struct {
	name   string
	victim victim
	inject func(s *soak, node string)
}

var faults = []fault{
	{"kill the master", master, (*soak).kill},
	{"kill a follower", follower, (*soak).kill},
	{"kill all nodes", master, (*soak).killAll},
	{"freeze the master", master, (*soak).freeze},
	{"freeze a follower", follower, (*soak).freeze},
	{"stop the master's clock", master, (*soak).stopClock},
	{"stop a follower's clock", follower, (*soak).stopClock},
	{"damage a log", anyNode, (*soak).damageLog},
	{"damage a store", anyNode, (*soak).damageStore},
	{"wipe a disk", anyNode, (*soak).wipe},
	{"replace a member", anyNode, (*soak).replace},
	{"replace a member with etcd's calls", anyNode, (*soak).replaceWithEtcdCalls},
}

// injectFaults injects all kinds of fault in a random order, and repeats that until the deadline. It
// injects each kind at least once. The cluster recovers from each fault before the next one, because
// it tolerates the loss of only one voter.
func (s *soak) injectFaults(deadline time.Time) {
	times := map[string][]time.Duration{}
	var order []int
	for n := 0; n < len(faults) || time.Now().Before(deadline); n++ {
		if len(order) == 0 {
			order = s.rng.Perm(len(faults))
		}
		f := faults[order[0]]
		order = order[1:]
		node := s.choose(f.victim)
		start := time.Now()
		s.t.Logf("fault %d at %v: %s (%s, the master is %s)", n+1, start.Sub(s.start).Round(time.Second), f.name, node, s.Master())
		f.inject(s, node)
		s.WaitHealthy()
		s.waitProgress()
		times[f.name] = append(times[f.name], time.Since(start))
		s.runFor(time.Second + time.Duration(s.rng.Int64N(int64(2*time.Second))))
	}
	for _, f := range faults {
		took := times[f.name]
		s.t.Logf("%s (count %d): time until full recovery: median %s, maximum %s", f.name, len(took), harness.Format(harness.Median(took)), harness.Format(slices.Max(took)))
	}
}

func (s *soak) choose(v victim) string {
	current := s.Master()
	if v == master || v == anyNode && s.rng.IntN(2) == 0 {
		return current
	}
	followers := s.namesExcept(current)
	return followers[s.rng.IntN(len(followers))]
}

func (s *soak) namesExcept(node string) []string {
	return slices.DeleteFunc(s.Names(), func(name string) bool { return name == node })
}

// waitServingWithout waits until the other nodes commit updates under a master of their own.
func (s *soak) waitServingWithout(node string) {
	s.t.Helper()
	for _, other := range s.namesExcept(node) {
		page := s.WaitForStatus(other, "to follow a running master", func(p admin.StatusPage) bool { return p.Master != "" && p.Master != node })
		s.WaitForStatus(other, "to commit updates", func(p admin.StatusPage) bool { return p.Commit > page.Commit+minProgress })
	}
}

func (s *soak) kill(node string) {
	s.KillNodes(node)
	s.waitServingWithout(node)
	s.StartNodes(node)
}

func (s *soak) killAll(node string) {
	ballot := s.BriefStatus(node).Ballot
	s.KillNodes(s.Names()...)
	s.StartNodes(s.Names()...)
	require.NotEqual(s.t, ballot, s.BriefStatus(s.Master()).Ballot, "the nodes should have held an election")
}

// freeze suspends a node for longer than its lease. Some clients send it reads meanwhile, which it
// must not serve from its old state when it resumes.
func (s *soak) freeze(node string) {
	resume := harness.Pause(s.t, s.Cluster, node)
	s.waitServingWithout(node)
	s.runFor(2 * leasePeriod)
	resume()
}

// stopClock is like freeze, but the node's clock misses the pause, so a master's lease seems valid when
// it resumes. A partition keeps the node from learning of a new master before it serves its clients.
func (s *soak) stopClock(node string) {
	require.NoError(s.t, s.checkClockStops(node, func() {
		resume := harness.PauseWithClock(s.t, s.Cluster, node)
		heal := harness.Partition(s.t, s.Cluster, node)
		s.waitServingWithout(node)
		s.runFor(2 * leasePeriod)
		resume()
		s.runFor(leasePeriod)
		heal()
	}))
}

var errClockRan = errors.New("the clock did not stop")

// checkClockStops returns an error unless the node's clock loses more than a lease period during pause.
func (s *soak) checkClockStops(node string, pause func()) error {
	before := harness.ClockLag(s.t, s.Cluster, node)
	pause()
	if lost := harness.ClockLag(s.t, s.Cluster, node) - before; lost <= leasePeriod {
		return fmt.Errorf("%w: %s lost %v", errClockRan, node, lost)
	}
	return nil
}

// damageLog damages a record in the newest log segment. An older segment might be compressed or
// removed before anything reads the damage.
func (s *soak) damageLog(node string) {
	before := s.BriefStatus(node).Scrub
	var marker string
	s.WaitFor("a marker in the newest log segment of "+node, func(context.Context) error {
		marker = fmt.Sprint("marker of a log record ", time.Now().UnixNano())
		s.Call("a write of the marker", func(ctx context.Context, c *client.Client) error { return c.Set(ctx, "marker", []byte(marker)) })
		// Damage to the last record would look like a write that a crash has interrupted.
		written := s.BriefStatus(s.Master()).Commit
		s.WaitForStatus(node, "to log later updates", func(p admin.StatusPage) bool { return p.Applied > written+minProgress })
		defer s.Freeze(node)()
		newest := slices.MaxFunc(s.LogSegments(node), compareSegments)
		content, err := os.ReadFile(newest)
		require.NoError(s.t, err)
		if !bytes.Contains(content, []byte(marker)) {
			return fmt.Errorf("%s began after the marker", newest)
		}
		s.CorruptLog(node, marker)
		return nil
	})
	s.waitRepaired(node, before)
}

// compareSegments orders the paths of log segments by their numbers, which have no fixed length.
func compareSegments(a, b string) int {
	return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
}

// damageStore damages the pages of the cold keys.
func (s *soak) damageStore(node string) {
	before := s.WaitForStatus(node, "to have the cold keys in its store file", func(p admin.StatusPage) bool { return p.Store.Keys >= coldKeys }).Scrub
	s.CorruptStore(node, coldMarker)
	s.waitRepaired(node, before)
	// The node keeps the damaged file for the operator to remove.
	kept, err := filepath.Glob(s.StoreFile(node) + ".damaged-*")
	require.NoError(s.t, err)
	for _, path := range kept {
		require.NoError(s.t, os.Remove(path))
	}
}

func (s *soak) waitRepaired(node string, before admin.ScrubPage) {
	s.t.Helper()
	s.WaitForStatus(node, "to find and repair the damage", func(p admin.StatusPage) bool {
		return p.Scrub.Findings > before.Findings && p.Scrub.Repairs > before.Repairs && p.Repair == ""
	})
}

func (s *soak) wipe(node string) {
	id := s.voters()[node]
	s.KillNodes(node)
	home := s.Config().Node(node).Home
	require.NoError(s.t, os.RemoveAll(home))
	require.NoError(s.t, os.Mkdir(home, 0o755))
	s.StartNodes(node)
	s.WaitHealthy()
	require.Greater(s.t, s.voters()[node], id, "%s should vote under a new member ID", node)
}

// replace replaces a member with a node of a new name.
func (s *soak) replace(old string) {
	node := s.configureNewNode()
	s.StartNodes(node)
	s.BriefStatus(node) // waits until the node responds
	s.MustRun("member", "replace", old, node)
	s.dropNode(old)
}

// replaceWithEtcdCalls is like replace, but takes the steps of an installer: it adds a learner, starts
// and promotes it, and removes the old member. Each call goes to the next node.
func (s *soak) replaceWithEtcdCalls(old string) {
	admin := &session{endpoints: s.load.endpoints.Load().asAdmin}
	defer admin.disconnect()
	node := s.configureNewNode()
	peer := s.Config().Node(node)
	url := "https://" + net.JoinHostPort(peer.IPs[0], strconv.Itoa(peer.MessagingPort))

	var added *pb.MemberAddResponse
	s.callMembers(admin, rpctypes.ErrGRPCPeerURLExist, func(ctx context.Context) (err error) {
		added, err = admin.MemberAdd(ctx, &pb.MemberAddRequest{PeerURLs: []string{url}, IsLearner: true})
		return err
	})
	s.StartNodes(node)
	var members map[string]*pb.Member
	s.WaitFor(node+" to take its reservation", func(context.Context) error {
		members = s.listMembers(admin)
		if members[node] == nil {
			return fmt.Errorf("the members are %v", members)
		}
		return nil
	})
	require.True(s.t, members[node].IsLearner, "%s should wait for its promotion", node)
	if added != nil {
		require.Equal(s.t, added.Member.ID, members[node].ID, "the ID of %s", node)
	}

	s.callMembers(admin, rpctypes.ErrGRPCMemberNotLearner, func(ctx context.Context) error {
		_, err := admin.MemberPromote(ctx, &pb.MemberPromoteRequest{ID: members[node].ID})
		return err
	})
	require.False(s.t, s.listMembers(admin)[node].IsLearner, "%s has been promoted", node)
	s.callMembers(admin, rpctypes.ErrGRPCMemberNotFound, func(ctx context.Context) error {
		_, err := admin.MemberRemove(ctx, &pb.MemberRemoveRequest{ID: members[old].ID})
		return err
	})
	s.dropNode(old)
	admin = &session{endpoints: s.load.endpoints.Load().asAdmin}
	defer admin.disconnect()
	require.ElementsMatch(s.t, s.Names(), slices.Collect(maps.Keys(s.listMembers(admin))), "etcd's member list")
}

// callMembers repeats a change of the members until it succeeds. The argument done is the error that reports
// that the change has already been made, and is accepted only after an attempt whose outcome is unknown.
func (s *soak) callMembers(admin *session, done error, request func(context.Context) error) {
	s.t.Helper()
	unknown := false
	s.WaitFor("a change of the members", func(ctx context.Context) error {
		admin.disconnect()
		err := admin.call(ctx, func(ctx context.Context) error {
			err := request(ctx)
			unknown = unknown || transient(err)
			return err
		})
		if unknown && errors.Is(err, done) {
			return nil
		}
		if ctx.Err() == nil && !errors.Is(err, rpctypes.ErrGRPCLearnerNotReady) {
			require.NoError(s.t, err, "on %s", admin.node)
		}
		return err
	})
}

// listMembers returns etcd's member list from the next node, by name.
func (s *soak) listMembers(admin *session) map[string]*pb.Member {
	s.t.Helper()
	members := map[string]*pb.Member{}
	admin.disconnect()
	require.NoError(s.t, admin.call(s.t.Context(), func(ctx context.Context) error {
		list, err := admin.MemberList(ctx, &pb.MemberListRequest{Linearizable: true})
		for _, member := range list.GetMembers() {
			members[member.Name] = member
		}
		return err
	}))
	return members
}

// configureNewNode adds a node to the configuration file, and returns its name.
func (s *soak) configureNewNode() string {
	var highest uint64
	for _, id := range s.voters() {
		highest = max(highest, id)
	}
	node := fmt.Sprint("member_", highest+1)
	require.NoError(s.t, s.Add(node, ""))
	ports, err := localcluster.FreePorts(1)
	require.NoError(s.t, err)
	require.NoError(s.t, s.Edit(func(text string) string {
		return harness.EditSection(text, node, func(section string) string {
			return fmt.Sprintf("%setcd_port = %d\n", section, ports[0])
		})
	}))
	s.Use(node, s.Binary)
	return node
}

// dropNode kills a removed member, and deletes its data and its section of the configuration file.
func (s *soak) dropNode(old string) {
	s.KillNodes(old)
	home := s.Config().Node(old).Home
	require.NoError(s.t, harness.DropNode(s.Cluster, old))
	require.NoError(s.t, os.RemoveAll(home))
	s.load.useNodes(s.Cluster)
	require.ElementsMatch(s.t, s.Names(), slices.Collect(maps.Keys(s.voters())), "the voters")
}

// voters returns the member IDs of the voters, by name.
func (s *soak) voters() map[string]uint64 {
	ids := map[string]uint64{}
	for _, member := range s.BriefStatus(s.Master()).Membership.Members {
		if member.Voter {
			ids[member.Name] = member.ID
		}
	}
	return ids
}
