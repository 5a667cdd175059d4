package replica

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
)

// These constants estimate the cost of catching up, measured in bytes of log replay.
const (
	// minSkippedBytes is the amount of log replay that a snapshot must save to be
	// worthwhile. It corresponds to about one second of replay. Snapshots have a cost, because
	// installing one discards the peer's log and the change feed that its watchers use.
	minSkippedBytes = 32 << 20
	// entryCost is the fixed cost of replaying an entry, in addition to the size of its value.
	entryCost = 256
	// snapshotSpeedup is how much faster, per byte, installing a snapshot is than replaying the
	// log. Snapshot data arrives sorted and is written only once. The measured ratio is about 3,
	// and it drops to 1 when the network is the bottleneck.
	snapshotSpeedup = 2
)

// offer records the snapshot offered to a peer during its current catch-up. The zero value means
// that none was offered.
//
// A peer that could catch up from the log is offered a snapshot only once. Otherwise a peer that
// cannot install the snapshot (for example, because its disk is too small for two store files or
// the snapshot is corrupt) would never receive the log, and a peer on a slow link might fetch one
// snapshot after another.
type offer struct {
	to      core.Incarnation
	through core.Instance // last instance in the offered snapshot or in the entries sent after it
}

// continuedBy reports whether a peer's request for entries is part of the same catch-up as this
// snapshot offer.
func (o *offer) continuedBy(feed core.Feed) bool {
	return o.through != 0 && o.to == feed.Envelope.ToInc && feed.From <= o.through+1
}

// offerSnapshot offers the newest checkpoint to a lagging peer as a snapshot. It is used when the
// requested entries are unavailable or would be too slow to replay. The log is then no longer
// retained for that peer. offerSnapshot does nothing and returns false if the checkpoint ends before
// the first requested entry.
func (f *feeder) offerSnapshot(feed core.Feed) bool {
	newest, _ := f.r.sm.Checkpoints()
	if newest < feed.From {
		return false
	}
	env := feed.Envelope
	env.Msg = &core.SnapshotOffer{Instance: newest, Commit: feed.Commit, Follower: f.r.node.SnapshotFollower(env.To)}
	f.fed[env.To] = feedProgress{}
	f.noteOffer(env.To, env.ToInc, newest)
	f.r.output.Send = append(f.r.output.Send, env)
	return true
}

func (f *feeder) noteOffer(peer core.Seat, to core.Incarnation, through core.Instance) {
	f.offers[peer] = offer{to: to, through: through}
}

// snapshotIsFaster reports whether a peer would catch up faster by installing the newest checkpoint
// than by replaying the log. It returns false if the peer was already offered a snapshot during
// this catch-up. next holds the first few of the entries that the peer requested.
//
// It also returns false while this node's digests are in dispute. A peer that replays the log can decide the
// dispute, whereas a copy of this store would not count, and the cluster would wait for an operator.
//
// A peer that cannot compare its branch with this node's (see core.Feed.Distant) also replays the log. A
// snapshot would make that peer keep its old store file and raise an incident.
func (f *feeder) snapshotIsFaster(feed core.Feed, next []core.Entry) bool {
	newest, _ := f.r.sm.Checkpoints()
	spansCheckpoint := feed.From <= newest && newest <= feed.Through
	if len(next) == 0 || !spansCheckpoint || feed.Distant || f.offers[feed.Envelope.To].continuedBy(feed) {
		return false
	}
	skipped := f.replayCost(next, newest)
	return skipped >= rare.Limit[int64](f.r.cfg.Rare, rare.SkippedBytes, minSkippedBytes) &&
		skipped*snapshotSpeedup > f.r.sm.CheckpointBytes() &&
		f.r.divergence.verdict == core.VerdictNone
}

// replayCost estimates the cost of replaying the log from the first entry of sample through last.
// It uses the lower of two size estimates, because each can be too high: the sample may contain
// unusually large entries, and the segments on disk are mostly padding when entries are small.
func (f *feeder) replayCost(sample []core.Entry, last core.Instance) int64 {
	var bytes int64
	for k := range sample {
		bytes += int64(len(sample[k].Value))
	}
	first := sample[0].Instance
	count := int64(last - first + 1)
	return count*entryCost + min(count*(bytes/int64(len(sample))), f.r.log.BytesOf(first, last))
}

// noteSent tracks a peer that is catching up from the log after being offered a snapshot. It clears
// the offer once the peer has reached the newest checkpoint.
func (f *feeder) noteSent(feed core.Feed, entries []core.Entry) {
	o := &f.offers[feed.Envelope.To]
	if len(entries) == 0 || !o.continuedBy(feed) {
		return
	}
	last := entries[len(entries)-1].Instance
	o.through = max(o.through, last)
	if newest, _ := f.r.sm.Checkpoints(); last >= newest {
		*o = offer{}
	}
}
