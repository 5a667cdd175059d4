package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// announceRecovery notifies node k that its cluster was recovered on another node as r describes, and has
// acknowledged an update since.
func (b *bench) announceRecovery(k int, r core.Recovery) {
	node := b.nodes[k]
	survivor := core.Seat((k + 1) % len(b.nodes))
	r.Genesis = node.node.Genesis()
	if len(r.Abandoned) > 0 { // the node belongs to the abandoned cluster, and another one is kept
		kept := *r.Genesis
		kept.Cluster = core.Incarnation{0xbb}
		r.Abandoned = []core.Incarnation{r.Genesis.Cluster}
		r.Genesis = &kept
	}
	r.Start = r.Through
	r.Cluster = core.Incarnation{0xcc}
	r.Survivor = core.Member{Name: node.node.NameOf(survivor), Incarnation: core.Incarnation{0xdd}}
	g, _, err := r.Found()
	require.NoError(b.t, err)
	node.Deliver(b.now, core.Envelope{From: survivor, To: core.Seat(k), Cluster: g.Cluster, FromInc: r.Survivor.Incarnation,
		ToInc: node.cfg.Core.Incarnation, Version: core.Version, QuietFrom: g.Start + 2, Msg: &core.Identity{Genesis: g}})
}

func TestSuccession_ANodeJoinsOnlyIfItHasNoExtraUpdates(t *testing.T) {
	for name, c := range map[string]struct {
		// recovery describes the recovery, given the last two instances, which hold updates.
		recovery  func(e []core.Entry) core.Recovery
		undecided bool // the node has accepted one more update
		conflict  bool // a conflict has stopped the node
		joins     bool
	}{
		"same point": {joins: true, recovery: func(e []core.Entry) core.Recovery { return core.Recovery{Through: e[1].Instance} }},
		"behind":     {joins: true, recovery: func(e []core.Entry) core.Recovery { return core.Recovery{Through: e[1].Instance + 5} }},
		"ahead":      {recovery: func(e []core.Entry) core.Recovery { return core.Recovery{Through: e[0].Instance} }},
		"undecided":  {undecided: true, recovery: func(e []core.Entry) core.Recovery { return core.Recovery{Through: e[1].Instance} }},
		"conflict":   {conflict: true, recovery: func(e []core.Entry) core.Recovery { return core.Recovery{Through: e[1].Instance} }},
		"same tail": {joins: true, recovery: func(e []core.Entry) core.Recovery {
			return core.Recovery{Through: e[1].Instance, Tail: []core.Value{e[0].Value, e[1].Value}}
		}},
		"other tail": {recovery: func(e []core.Entry) core.Recovery {
			return core.Recovery{Through: e[1].Instance, Tail: []core.Value{e[0].Value, e[0].Value}}
		}},
		"other history": {recovery: func(e []core.Entry) core.Recovery {
			return core.Recovery{Through: e[1].Instance, Setting: core.SettingAfter(nil, 1, core.BarrierValue(e[0].Ballot, 12345))}
		}},
		"abandoned": {recovery: func([]core.Entry) core.Recovery {
			return core.Recovery{Through: 1000, Abandoned: []core.Incarnation{{}}}
		}},
		"skipped": {recovery: func(e []core.Entry) core.Recovery {
			return core.Recovery{Through: e[1].Instance, Skipped: []core.Instance{e[0].Instance}}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBench(t, 3)
			m := b.elect()
			b.submit(m, "a")
			last := b.submit(m, "b").Instance
			recovery := c.recovery(b.nodes[m].log.Cached(last-1, last, 1<<20))
			disk := b.nodes[m].cfg.Core.Incarnation
			b.kill((m + 1) % 3)
			b.kill((m + 2) % 3)
			if c.undecided {
				b.nodes[m].Submit(Request{Update: []byte("c"), Tag: "c"})
				b.iterate()
			}
			if c.conflict {
				b.nodes[m].step(b.now, core.Mismatch{Feed: core.Feed{Envelope: core.Envelope{To: core.Seat(m+1) % 3}}})
			}
			b.announceRecovery(m, recovery)
			require.Equal(t, -1, b.master())
			end := b.now.Add(3 * time.Second)
			b.until("the decision", func() bool { return b.now > end })
			if c.joins {
				require.NotEqual(t, disk, b.nodes[m].cfg.Core.Incarnation)
				require.Equal(t, core.RoleBlank, b.nodes[m].Status(b.now).Role)
				return
			}
			for range 2 { // the second time, the entries are read from the disk
				require.Contains(t, b.nodes[m].Status(b.now).Wait.Detail, "keeps its files, because")
				b.kill(m)
				b.open(m)
				b.nodes[m].ReadLocal("read")
				b.iterate()
				require.ErrorIs(t, b.responses["read"].Err, ErrNoView)
				delete(b.responses, "read")
				st := b.nodes[m].Status(b.now)
				require.Equal(t, disk, st.Incarnation)
				require.Equal(t, core.VoteObsolete, st.Vote)
				require.Len(t, st.Incidents, 1)
				b.announceRecovery(m, recovery)
				b.iterate()
			}
		})
	}
}

func TestSuccession_ElectionsAfterTheRecoveryPointDoNotKeepANodeOut(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	last := b.submit(m, "a").Instance
	b.kill(m)
	m = b.elect()
	require.Greater(t, b.nodes[m].node.Commit(), last)
	disk := b.nodes[m].cfg.Core.Incarnation
	b.announceRecovery(m, core.Recovery{Through: last})
	b.until("an empty node", func() bool { return b.nodes[m].cfg.Core.Incarnation != disk })
}

func TestSuccession_ASnapshotThatIsBeingInstalledIsComparedToo(t *testing.T) {
	b := newTransferBench(t)
	k := b.receiver
	node := b.nodes[k]
	b.hold[k] = true
	for node.installer.phase != installFinishing {
		b.runHeld(k, JobImport)
		b.iterateWithout(JobImport, k, 1)
	}
	last := node.node.Commit()
	b.kill(b.leader)
	b.kill(b.follower)
	b.announceRecovery(k, core.Recovery{Through: last + 1})
	b.iterateWithout(JobImport, k, 3000)
	require.False(t, node.Reopening())

	b.hold[k] = false
	b.pass(3 * time.Second)
	require.Same(t, node, b.nodes[k])
	require.Equal(t, WaitObsoleteUnmerged, b.status(k).Wait.Reason)
}

func TestSuccession_AnObsoleteNodeAbandonsItsTransfers(t *testing.T) {
	for _, role := range []string{"receiver", "source"} {
		t.Run(role, func(t *testing.T) {
			b := newTransferBench(t)
			b.importHalf()
			k := map[string]int{"receiver": b.receiver, "source": b.follower}[role]
			b.drops = func(env core.Envelope) bool { return env.Msg.Kind() == core.KindObsolete }
			b.nodes[k].step(b.now, core.Mismatch{Feed: core.Feed{Envelope: core.Envelope{To: core.Seat(b.leader)}}})
			require.True(t, b.nodes[k].node.Obsolete())
			b.pass(100 * time.Millisecond)
			status := b.status(k)
			require.False(t, status.Install.Running)
			require.Zero(t, status.Install.Entries)
			require.Zero(t, status.Install.Done)
			require.Zero(t, status.Exports)
		})
	}
}

func TestSuccession_ANodeThatYieldsDropsItsPendingResponses(t *testing.T) {
	b := newBench(t, 3)
	b.elect()
	b.pass(100 * time.Millisecond)
	b.restart(0, 1, 2)
	m := b.elect()
	b.pass(100 * time.Millisecond)
	k := (m + 1) % 3
	r := b.nodes[k]
	probe := core.Envelope{From: core.Seat(m), To: core.Seat(k), Cluster: r.node.Cluster(), FromInc: b.nodes[m].cfg.Core.Incarnation,
		ToInc: r.cfg.Core.Incarnation, Version: core.Version, Branch: r.node.Branch(), QuietFrom: 1000, Msg: &core.Probe{}}
	r.Deliver(b.now, probe)
	otherBarrier := []byte(probe.Branch.Lineage)
	otherBarrier[len(otherBarrier)-1]++
	probe.Branch.Lineage = core.Lineage(otherBarrier)
	r.Deliver(b.now, probe)
	require.True(t, r.node.Yielded())
	b.drops = func(env core.Envelope) bool {
		require.NotEqual(t, core.Seat(k), env.From, "%v", env.Msg.Kind())
		return false
	}
	b.pass(time.Second)
}

func TestSuccession_AVoteThatWaitsForASyncIsNotSentByAnObsoleteNode(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	f := (m + 1) % 3
	last := b.submit(m, "a").Instance
	b.idleFor(100)
	b.kill((m + 2) % 3)
	b.drops = func(env core.Envelope) bool { return env.Msg.Kind() == core.KindObsolete }
	b.hold[f] = true
	b.nodes[m].Submit(Request{Update: []byte("late"), Tag: "late"})
	b.until("a deferred vote", func() bool { return len(b.nodes[f].syncer.afterSync) > 0 })
	b.announceRecovery(f, core.Recovery{Through: last})
	b.hold[f] = false
	b.pass(100 * time.Millisecond)
	require.Equal(t, last, b.status(m).Commit)
}
