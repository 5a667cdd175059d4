package replica

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// transferChunks is the number of chunks in the snapshot of a transferBench.
const transferChunks = 60

// transferBench is a cluster with a node that needs a snapshot. It controls the delivery of chunks.
type transferBench struct {
	*bench
	leader, follower, receiver int

	latency  time.Duration // delay of every chunk
	transmit time.Duration // time for which a chunk occupies the link

	wire        []delayedChunk
	freeAt      core.Time
	sent        [3]int // chunks sent by each node
	maxInFlight int
}

type delayedChunk struct {
	at  core.Time
	env core.Envelope
}

func newTransferBench(t *testing.T) *transferBench {
	b := &transferBench{bench: newBench(t, 3, small(10))}
	b.leader = b.elect()
	b.follower = (b.leader + 1) % 3
	b.receiver = (b.leader + 2) % 3
	b.kill(b.receiver)
	b.write(b.leader, 0, transferChunks)
	b.until("short logs", func() bool { return b.status(b.leader).Log.First > 20 && b.status(b.follower).Log.First > 20 })
	b.open(b.receiver)
	return b
}

// run is like bench.until, but applies the settings of the link to snapshot messages.
func (b *transferBench) run(what string, done func() bool) {
	b.t.Helper()
	b.until(what, func() bool {
		if done() {
			return true
		}
		var mail []core.Envelope
		for _, env := range b.mail {
			if kind := env.Msg.Kind(); kind >= core.KindSnapshotOffer && kind <= core.KindSnapshotChunk {
				env.Msg = b.transcode(env)
			}
			if env.Msg.Kind() != core.KindSnapshotChunk {
				mail = append(mail, env)
				continue
			}
			b.sent[env.From]++
			b.freeAt = max(b.freeAt, b.now).Add(b.transmit)
			b.wire = append(b.wire, delayedChunk{b.freeAt.Add(b.latency), env})
		}
		b.maxInFlight = max(b.maxInFlight, len(b.wire))
		for len(b.wire) > 0 && b.wire[0].at <= b.now {
			mail = append(mail, b.wire[0].env)
			b.wire = b.wire[1:]
		}
		b.mail = mail
		return false
	})
	b.iterate()
}

func (b *transferBench) transcode(env core.Envelope) core.Message {
	env.Version = core.Version
	decoded, err := core.DecodeEnvelope(core.AppendEnvelope(nil, &env))
	require.NoError(b.t, err)
	return decoded.Msg
}

func (b *transferBench) installed() bool { return b.nodes[b.receiver].installer.completed > 0 }

func (b *transferBench) importHalf() {
	b.run("half of the snapshot", func() bool { return b.nodes[b.receiver].installer.chunks >= transferChunks/2 })
}

func TestTransfer_AFollowerSendsEachChunkOnceWithSeveralInFlight(t *testing.T) {
	b := newTransferBench(t)
	b.latency = 20 * time.Millisecond
	b.run("a snapshot", b.installed)
	require.Equal(t, maxChunkWindow, b.maxInFlight)
	require.Equal(t, transferChunks, b.sent[b.follower])
	require.Zero(t, b.sent[b.leader])
}

func TestTransfer_ChunksDoNotQueueUpOnASlowLink(t *testing.T) {
	b := newTransferBench(t)
	b.transmit = b.nodes[0].installer.firstChunkWait() / 3
	b.run("a snapshot", b.installed)
	require.Equal(t, 1, b.maxInFlight)
}

func TestTransfer_ALostChunkIsSentAgain(t *testing.T) {
	b := newTransferBench(t)
	b.latency = 20 * time.Millisecond
	b.importHalf()
	b.run("chunks in flight", func() bool { return len(b.wire) > 2 })
	b.wire = slices.Delete(b.wire, 1, 2)
	b.run("a snapshot", b.installed)
	require.EqualValues(t, transferChunks, b.status(b.receiver).Install.Chunks)
	require.LessOrEqual(t, b.sent[b.follower], transferChunks+2*maxChunkWindow)
}

func TestTransfer_TheMasterStandsInForAnUnreachableFollower(t *testing.T) {
	b := newTransferBench(t)
	b.drops = func(env core.Envelope) bool { return int(env.From) == b.follower && int(env.To) == b.receiver }
	began := b.now
	b.run("a snapshot", b.installed)
	require.Equal(t, transferChunks, b.sent[b.leader])
	require.Less(t, b.now.Sub(began), 6*b.nodes[0].installer.firstChunkWait())
}

func TestTransfer_StartsAgainIfItsSourceDoesNotReturn(t *testing.T) {
	b := newTransferBench(t)
	b.latency = 300 * time.Millisecond
	b.importHalf()
	b.drops = func(env core.Envelope) bool { return int(env.From) == b.follower && int(env.To) == b.receiver }
	b.write(b.leader, transferChunks, 20)
	b.latency = 0
	b.run("a snapshot", b.installed)
	require.Equal(t, transferChunks+20, b.sent[b.leader])
}

func TestUpload_LargeChunksFillTheWindowEarly(t *testing.T) {
	u := upload{window: 4, unacked: []int{100, 299}}
	require.True(t, u.maySend(100))
	u.unacked[1]++
	require.False(t, u.maySend(100))
}

// exportBench returns a node whose snapshot is open, and a function that requests the chunk after
// a key from it at the given time.
func exportBench(t *testing.T) (b *bench, request func(now core.Time, after string)) {
	b = newBench(t, 2, small(10))
	m := b.elect()
	b.write(m, 0, 10)
	b.until("a checkpoint", func() bool { return b.status(0).Checkpoint > 0 })
	instance := b.status(0).Checkpoint
	request = func(now core.Time, after string) {
		b.nodes[0].exporter.examineRequest(now, core.Envelope{From: 1,
			Msg: &core.SnapshotFetch{Instance: instance, Begin: after == "", After: []byte(after)}})
	}
	request(b.now, "")
	return b, request
}

func TestExports_StayOpenForAsLongAsTheTransferHasTaken(t *testing.T) {
	b, request := exportBench(t)
	r := b.nodes[0]
	const took = 10 * exportIdle
	request(b.now.Add(took), "1")
	r.exporter.tick(b.now.Add(2*took - 1))
	require.Len(t, r.exporter.open, 1)
	r.exporter.tick(b.now.Add(2 * took))
	require.Empty(t, r.exporter.open)
}

func TestExports_RepeatedRequestsDoNotKeepOneOpen(t *testing.T) {
	b, request := exportBench(t)
	r := b.nodes[0]
	request(b.now, "1")
	request(b.now.Add(exportIdle-1), "1")
	r.exporter.tick(b.now.Add(exportIdle))
	require.Empty(t, r.exporter.open)
	require.Empty(t, r.exporter.uploads)
}

func TestExports_AreClosedWhenTheirPagesUseSpaceThatIsLow(t *testing.T) {
	b, _ := exportBench(t)
	r := b.nodes[0]
	b.write(b.elect(), 10, 20)
	r.space.low = true
	r.exporter.tick(b.now)
	require.Len(t, r.exporter.open, 1, "the store file has not grown")
	b.sms[0].size++
	r.exporter.tick(b.now)
	require.Empty(t, r.exporter.open)
}

func TestLog_GrowsBeyondItsLimitOnlyForProgressAndWithinTheFreeSpace(t *testing.T) {
	b, _ := exportBench(t)
	r := b.nodes[0]
	r.cfg.Rare = withLimit(rare.HoldBytes, 1)
	next := b.status(0).Checkpoint + 1
	b.write(b.elect(), 10, 40)
	b.pass(2 * maintenanceInterval)
	require.Equal(t, next, r.maintenance.nodesNeedFrom(b.now))

	free := r.space.logFree
	r.space.logFree = uint64(r.maintenance.excessLogBytes()) - 1
	require.Greater(t, r.maintenance.nodesNeedFrom(b.now), next, "the log takes more than half of the space")
	r.space.logFree = free

	r.closeExports()
	later := b.now.Add(r.cfg.FeedHold)
	r.feeder.noteFeed(1, next, b.now)
	r.feeder.noteFeed(1, next, later)
	require.Greater(t, r.maintenance.nodesNeedFrom(later), next, "the peer repeats its request")
	r.feeder.noteFeed(1, next+1, later)
	require.Equal(t, next+1, r.maintenance.nodesNeedFrom(later))
}

// The new segment after a snapshot takes over the later entries, and the old segments are removed.
func TestInstall_AReadOfEntriesThatHaveMovedIsRepeated(t *testing.T) {
	b := newBench(t, 3, small(10))
	m := b.elect()
	k := (m + 1) % 3
	r := b.nodes[k]
	b.hold[k] = true
	for i := range 25 {
		b.write(m, i, 1)
		b.iterateWithout(JobApply, k, 10)
	}
	r.installer.onInstall(b.now, core.SnapshotSource{From: core.Seat(m)})
	b.until("a complete snapshot", func() bool {
		b.iterateWithout(JobApply, k, 1)
		return r.is(swappingStore)
	})
	b.until("an installed snapshot", func() bool {
		b.runHeld(k, JobApply)
		b.iterateWithout(JobRead, k, 1)
		return r.installer.completed > 0 && r.installer.logBase == 0
	})
	b.iterateWithout(JobRead, k, 2000) // the old segments are removed
	require.True(t, b.holds(JobRead, k))
	b.hold[k] = false
	b.until("all updates", func() bool {
		require.False(t, r.rebuilding)
		return len(b.sms[k].Updates) == 25
	})
}
