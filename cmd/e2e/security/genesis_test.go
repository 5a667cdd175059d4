//go:build e2e

package security

import (
	"context"
	"os"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// forgedCluster is the cluster incarnation in the forged genesis.
var forgedCluster = core.Incarnation{6, 6, 6}

// startWithForgedGenesis starts the nodes of a new cluster one by one, while the attacker claims
// that the cluster was bootstrapped without them. A node that believed it would never become a
// voter.
func startWithForgedGenesis(ctx context.Context, a *attacker) {
	ctx, cancel := context.WithTimeout(ctx, 4*time.Second)
	defer cancel()
	wait := inBackground(func() {
		forEach(a.cluster.Names(), func(name string) { a.sendForgedGenesis(ctx, name) })
	})
	defer wait()
	for _, name := range a.cluster.Names() {
		require.NoError(a.t, a.cluster.Start(name))
		time.Sleep(time.Second)
	}
}

// forgedGenesisForReplacedNode sends the forged genesis to a node that restarts with an empty disk.
// If the node believed it, it would belong to a cluster that does not exist, and never catch up.
func forgedGenesisForReplacedNode(ctx context.Context, a *attacker) {
	name := a.killFollower(ctx)
	home := a.cluster.Config().Node(name).Home
	require.NoError(a.t, os.RemoveAll(home))
	require.NoError(a.t, os.MkdirAll(home, 0o755))
	wait := inBackground(func() { a.sendForgedGenesis(ctx, name) })
	defer wait()
	// Give the attacker a head start over the real peers.
	time.Sleep(100 * time.Millisecond)
	require.NoError(a.t, a.cluster.Start(name))
}

// sendForgedGenesis keeps sending a node a genesis whose voters have other incarnations than the
// real nodes. It uses the name of each of the node's peers in turn.
func (a *attacker) sendForgedGenesis(ctx context.Context, to string) {
	incarnation := func(seat core.Seat) core.Incarnation { return core.Incarnation{9, byte(seat)} }
	genesis := &core.Genesis{ClusterID: a.clusterID, Cluster: forgedCluster, Alpha: core.DefaultAlpha,
		Version: core.OldestVersion}
	for _, name := range a.cluster.Names() {
		seat := a.seat(name)
		voter := core.Voter{Name: name, Seat: seat, Member: core.MemberID(seat) + 1, Incarnation: incarnation(seat)}
		genesis.Voters = append(genesis.Voters, voter)
	}
	peers := a.peersOf(to)
	for n := 0; ctx.Err() == nil; n++ {
		time.Sleep(5 * time.Millisecond)
		from := peers[n%len(peers)]
		conn, _, err := a.connectAs(ctx, from, to)
		if err != nil {
			continue // The node may not be listening yet.
		}
		_ = send(conn, core.Envelope{From: a.seat(from), To: a.seat(to), FromInc: incarnation(a.seat(from)), Msg: &core.Identity{Genesis: genesis}})
		closeAfter(50*time.Millisecond, conn)
	}
}
