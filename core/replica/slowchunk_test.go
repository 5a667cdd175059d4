package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
)

// slowChunks delivers the chunks of a snapshot one after the other, each with the given delay.
func (b *bench) slowChunks(takes, most time.Duration, done func() bool) {
	type late struct {
		at  core.Time
		env core.Envelope
	}
	var wire []late
	free := map[core.Seat]core.Time{}
	for end := b.now.Add(most); b.now < end && !done(); {
		b.mail = slices.DeleteFunc(b.mail, func(e core.Envelope) bool {
			if e.Msg.Kind() != core.KindSnapshotChunk {
				return false
			}
			free[e.From] = max(free[e.From], b.now).Add(takes)
			wire = append(wire, late{free[e.From], e})
			return true
		})
		wire = slices.DeleteFunc(wire, func(l late) bool {
			if l.at > b.now {
				return false
			}
			b.mail = append(b.mail, l.env)
			return true
		})
		b.iterate()
	}
}

// A value of 32 MiB is one chunk, and takes three seconds at 100 Mbit/s. With a lease period of two
// seconds, this once exceeded the longest timeout, and each repeated request caused another copy.
func TestReplica_ASnapshotArrivesOverASlowLink(t *testing.T) {
	const takes = 3 * time.Second
	b := newBench(t, 3, small(10))
	m := b.elect()
	away := (m + 1) % 3
	b.kill(away)
	b.write(m, 0, 20)
	b.pass(2 * feedHold)
	b.write(m, 20, 20)
	b.until("a short log", func() bool { return b.status(m).Log.First > 12 })
	b.open(away)
	iterations := 0
	b.slowChunks(takes, 60*takes, func() bool {
		if iterations++; iterations%2000 == 0 && b.master() >= 0 { // updates and checkpoints continue
			b.nodes[b.master()].Submit(Request{Update: []byte("more"), Tag: iterations})
		}
		return b.sms[away].imported
	})
	require.True(t, b.sms[away].imported, "%+v", b.status(away).Install)
}

func onlyMaster(s core.Seat) func(*bench) {
	return func(b *bench) { b.configure = func(_ int, c *Config) { c.Core.Masters = core.SeatSet(0).With(s) } }
}

// The old master's large messages are dropped, so it cannot lead. A node that waits for its
// snapshot would not campaign either.
func TestReplica_ANodeWithASilentSourceCampaignsWhenThereIsNoMaster(t *testing.T) {
	b := newBench(t, 3)
	m := b.elect()
	b.nodes[m] = nil
	for _, r := range b.nodes {
		if r != nil {
			r.installer.onInstall(b.now, core.SnapshotSource{From: core.Seat(m), Instance: 1000})
		}
	}
	died := b.now
	require.NotEqual(t, m, b.elect())
	require.Less(t, b.now.Sub(died), 3*time.Second, "a lease of two, and a little")
}

// Requests to a slow source are repeated less often. A source that stops responding is still
// abandoned as quickly as any other.
func TestReplica_ASlowSourceThatFallsSilentIsGivenUpInTime(t *testing.T) {
	b := newBench(t, 3, onlyMaster(0))
	r := b.nodes[(b.elect()+1)%3]
	most := r.installer.firstChunkWait() * (1<<minChunkTries - 1)
	for _, expectedWait := range []time.Duration{0, 5 * r.installer.firstChunkWait(), time.Hour} {
		now := b.now
		r.installer = installer{activityBase: activityBase{r: r},
			phase: installFetching, source: 0, expectedWait: expectedWait}
		r.installer.requestChunk(now)
		for r.installer.phase == installFetching {
			now = r.installer.retryAt
			r.installer.tick(now)
		}
		require.Equal(t, most, now.Sub(b.now), "expected wait %v", expectedWait)
		require.Equal(t, most, r.installer.sourceDeadline().Sub(b.now), "the next one may be alive")
		r.installer.silentSources++
		require.Greater(t, r.installer.sourceDeadline().Sub(b.now), 2*most, "all are slow, or none can be heard")
	}
}

// A link with permanently high loss eventually delivers each chunk, but the link to another peer
// may be better. Occasional loss is no reason to change the source.
func TestReplica_ASourceThatRarelyRespondsIsAbandoned(t *testing.T) {
	b := newBench(t, 3, onlyMaster(0))
	r := b.nodes[(b.elect()+1)%3]
	first, now := r.installer.firstChunkWait(), b.now
	fetch := func(vain, missed, came int) (took time.Duration) {
		begun := now
		r.installer = installer{activityBase: activityBase{r: r},
			phase: installFetching, source: 0, silentSources: vain, sourceSince: now}
		for now < begun.Add(1000*first) {
			for k := 0; k < missed+came; k++ {
				r.installer.tries = 0
				r.installer.requestChunk(now)
				if k >= missed { // it arrives at once
					now = now.Add(first / 2)
					continue
				}
				now = r.installer.retryAt
				if r.installer.tick(now); r.installer.phase == installIdle {
					return now.Sub(begun)
				}
			}
		}
		return 0
	}
	require.Equal(t, 15*first, fetch(0, 1, 0))
	require.Equal(t, 15*first, fetch(1, 1, 0))
	require.Equal(t, 31*first, fetch(2, 1, 0), "all may be like that")
	require.NotZero(t, fetch(0, 1, 1))
	require.Zero(t, fetch(0, 1, 9), "most of the time something comes")
}
