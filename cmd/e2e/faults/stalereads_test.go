//go:build e2e

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/rawload"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

const (
	// pauseLease is the lease period of these tests. It is short because each pause must outlast it.
	pauseLease = 400 * time.Millisecond
	// deliveryTime is the time that the reads get to reach the sockets of the paused nodes.
	deliveryTime = 20 * time.Millisecond
	pausedKey    = "paused"
)

// readTarget is a port to which the tests send reads.
type readTarget struct{ node, port string }

var (
	masterNative   = readTarget{"old master", "native"}
	masterEtcd     = readTarget{"old master", "etcd"}
	followerNative = readTarget{"follower", "native"}
	followerEtcd   = readTarget{"follower", "etcd"}
	readTargets    = []readTarget{masterNative, masterEtcd, followerNative, followerEtcd}
)

func (r readTarget) String() string { return fmt.Sprintf("%s port of the %s", r.port, r.node) }

// pauseLayout describes a cluster and the part of it that is paused.
type pauseLayout struct {
	name  string
	nodes int
	// withFollower pauses a follower too, and keeps both nodes partitioned from the majority for a
	// lease period after they resume. The follower then asks the old master for its read index.
	// Without the partition, it would usually learn of the new master first.
	withFollower bool
	// exposed lists the targets that return stale values with lease reads. The native port of a
	// follower is never among them, because it refuses linearizable reads.
	exposed []readTarget
}

var pauseLayouts = []pauseLayout{
	{name: "master-of-three", nodes: 3, exposed: []readTarget{masterNative, masterEtcd}},
	{
		name: "master-and-follower-of-five", nodes: 5, withFollower: true,
		exposed: []readTarget{masterNative, masterEtcd, followerEtcd},
	},
}

// TestStoppedClockCausesNoStaleRead pauses the master together with its clock, so that its lease seems
// valid when it resumes. During the pause, the new master overwrites a key. Linearizable reads that
// begin after that acknowledgement must not return an earlier value.
func TestStoppedClockCausesNoStaleRead(t *testing.T) {
	parallelIfShort(t)
	for _, layout := range pauseLayouts {
		t.Run(layout.name, func(t *testing.T) {
			parallelIfShort(t)
			p := startPauses(t, layout)
			for p.count < harness.Size(200, 3) {
				p.pause(t)
			}
			for _, target := range readTargets {
				assert.Zero(t, p.results[target].stale, "stale reads at the %v", target)
			}
		})
	}
}

// TestControlStoppedClockCausesStaleLeaseReads runs the same pauses with the option lease_reads. A read
// races with the messages of the new master, so the test continues until every exposed target has
// returned a stale value.
func TestControlStoppedClockCausesStaleLeaseReads(t *testing.T) {
	const maxPauses = 50
	parallelIfShort(t)
	for _, layout := range pauseLayouts {
		t.Run(layout.name, func(t *testing.T) {
			parallelIfShort(t)
			p := startPauses(t, layout, leaseReads...)
			for p.count < harness.Size(20, 1) {
				p.pause(t)
			}
			for _, target := range layout.exposed {
				for p.results[target].stale == 0 {
					require.Less(t, p.count, maxPauses, "no read at the %v was stale", target)
					p.pause(t)
				}
			}
		})
	}
}

// pauses is a cluster whose master is paused repeatedly.
type pauses struct {
	*harness.Operator
	layout  pauseLayout
	rng     *rand.Rand
	etcd    map[string]pb.KVClient // by node
	count   int                    // number of completed pauses
	results map[readTarget]readCounts
}

// readCounts counts the outcomes of the reads at one target.
type readCounts struct{ current, stale, refused int }

func startPauses(t *testing.T, layout pauseLayout, settings ...localcluster.Setting) *pauses {
	t.Helper()
	p := &pauses{
		Operator: harness.NewOperator(t, localcluster.Options{
			Binary:   harness.MachineBinary(t),
			Nodes:    layout.nodes,
			Lease:    pauseLease,
			Etcd:     true,
			Settings: append(settings, localcluster.Setting{Key: "enable_etcd", Value: "true"}),
		}),
		layout:  layout,
		rng:     rand.New(rand.NewPCG(harness.Seed(t), 0)),
		etcd:    map[string]pb.KVClient{},
		results: map[readTarget]readCounts{},
	}
	p.StartNodes(p.Names()...)
	p.WaitHealthy()
	for _, node := range p.Names() {
		conn, err := harness.DialEtcd(p.Cluster, node)
		require.NoError(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		p.etcd[node] = pb.NewKVClient(conn)
	}
	p.overwrite(t, p.Names(), "initial")
	t.Cleanup(func() {
		assert.NoError(t, p.Failed())
		for _, target := range readTargets {
			t.Logf("%d pauses, %v: %+v", p.count, target, p.results[target])
		}
	})
	return p
}

// pause runs one round, and counts the outcome of one read at each target.
func (p *pauses) pause(t *testing.T) {
	t.Helper()
	require.NoError(t, harness.WaitHealthy(t.Context(), p.Cluster))
	// The pause must begin at any point between two heartbeats.
	time.Sleep(time.Duration(p.rng.Int64N(int64(pauseLease / 4))))
	master := p.Master()
	majority := slices.DeleteFunc(p.Names(), func(node string) bool { return node == master })
	follower := majority[p.rng.IntN(len(majority))]
	masterConn := p.dialNative(t, master)
	defer masterConn.Close()
	followerConn := p.dialNative(t, follower)
	defer followerConn.Close()
	reads := map[readTarget]func(context.Context) ([]byte, error){
		masterNative:   func(ctx context.Context) ([]byte, error) { return masterConn.Get(ctx, pausedKey) },
		followerNative: func(ctx context.Context) ([]byte, error) { return followerConn.Get(ctx, pausedKey) },
		masterEtcd:     func(ctx context.Context) ([]byte, error) { return p.readEtcd(ctx, master) },
		followerEtcd:   func(ctx context.Context) ([]byte, error) { return p.readEtcd(ctx, follower) },
	}
	// A node must not have to accept a connection after the pause, because that would delay the read.
	for _, target := range []readTarget{masterEtcd, followerEtcd} {
		_, err := reads[target](waitContext(t))
		require.NoError(t, err, "read at the %v before the pause", target)
	}

	paused := []string{master}
	if p.layout.withFollower {
		paused = append(paused, follower)
		majority = slices.DeleteFunc(majority, func(node string) bool { return node == follower })
	}
	resume := harness.PauseWithClock(t, p.Cluster, paused...)
	var heal func()
	if p.layout.withFollower {
		heal = harness.Partition(t, p.Cluster, paused...)
	}
	current := strconv.Itoa(p.count)
	p.overwrite(t, majority, current)

	var mu sync.Mutex
	var running sync.WaitGroup
	defer running.Wait()
	ctx := waitContext(t)
	for target, read := range reads {
		running.Go(func() {
			value, err := read(ctx)
			mu.Lock()
			defer mu.Unlock()
			p.record(t, target, string(value) == current, err)
		})
	}
	time.Sleep(deliveryTime)
	resume()
	if heal != nil {
		time.Sleep(pauseLease)
		heal()
	}
	running.Wait()
	p.count++
}

// record counts the outcome of a read. The only allowed failure is the native port's refusal at a node
// that is not the master.
func (p *pauses) record(t *testing.T, target readTarget, isCurrent bool, err error) {
	counts := p.results[target]
	refusal, isRefusal := errors.AsType[*command.Error](err)
	switch {
	case isRefusal && refusal.Code == command.CodeNotMaster:
		counts.refused++
	case err != nil:
		t.Errorf("pause %d: the read at the %v failed: %v", p.count+1, target, err)
	case isCurrent:
		counts.current++
	default:
		counts.stale++
	}
	p.results[target] = counts
}

// overwrite waits until one of the nodes is the master, and sets the key in both key spaces through it.
func (p *pauses) overwrite(t *testing.T, nodes []string, value string) {
	t.Helper()
	ctx := waitContext(t)
	require.NoError(t, harness.Poll(ctx, harness.Timeout, func() error {
		i := slices.IndexFunc(nodes, func(node string) bool {
			page, err := p.Brief(ctx, node)
			return err == nil && page.Serving
		})
		if i < 0 {
			return fmt.Errorf("none of %v is the master", nodes)
		}
		conn := p.dialNative(t, nodes[i])
		defer conn.Close()
		if err := conn.Set(ctx, pausedKey, []byte(value)); err != nil {
			return err
		}
		_, err := p.etcd[nodes[i]].Put(ctx, &pb.PutRequest{Key: []byte(pausedKey), Value: []byte(value)})
		return err
	}))
}

// dialNative returns a connection that the node has already accepted. Unlike the client library, it
// does not look for another master.
func (p *pauses) dialNative(t *testing.T, node string) *rawload.ConnStore {
	t.Helper()
	conn, err := rawload.Dial(t.Context(), p.Dialer(), p.Address(node), p.Config().ClusterID)
	require.NoError(t, err)
	ping := wire.AppendQuery(nil, wire.Consistency{Strictness: wire.NoGuarantees}, command.Get{Key: "missing"})
	require.NoError(t, conn.Send(ping))
	require.ErrorAs(t, conn.Receive(rawload.Bytes), new(*command.Error))
	return &rawload.ConnStore{Conn: conn}
}

func (p *pauses) readEtcd(ctx context.Context, node string) ([]byte, error) {
	response, err := p.etcd[node].Range(ctx, &pb.RangeRequest{Key: []byte(pausedKey)})
	if len(response.GetKvs()) == 0 {
		return nil, err
	}
	return response.Kvs[0].Value, nil
}
