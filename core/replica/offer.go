package replica

import "github.com/openvstorage/arakoon-go/core"

// What catching up costs, in bytes of log to replay.
const (
	// minSkippedBytes is about a second of replay. For less a peer had better keep its log, and
	// the history of its watchers.
	minSkippedBytes = 32 << 20
	// entryCost is what an entry costs beside its value.
	entryCost = 256
	// snapshotSpeedup is how many bytes of a store are installed in the time of one byte of log: they
	// come in order, and are written once. Measured is about 3; where the network is the limit it is 1.
	snapshotSpeedup = 2
)

// offer is the snapshot that a peer was offered in its present catch-up; zero: none. It gets only one
// that it doesn't need. Otherwise a peer that can't take it (its disk is too small for two stores, a page of
// the snapshot is damaged) would never get the log, and one behind a slow link might take one snapshot
// after the other.
type offer struct {
	to      core.Incarnation
	through core.Instance // the end of that snapshot, or of the entries that were sent since
}

// continuedBy reports whether a request belongs to the same catch-up.
func (o *offer) continuedBy(feed core.Feed) bool {
	return o.through != 0 && o.to == feed.Envelope.ToInc && feed.From <= o.through+1
}

// snapshotIsFaster reports whether a peer should be offered the newest checkpoint in place of next, the
// first of the entries that it has asked for.
func (r *Replica) snapshotIsFaster(feed core.Feed, next []core.Entry) bool {
	newest, _ := r.sm.Checkpoints()
	if len(next) == 0 || feed.From > newest || feed.Through < newest || r.feeder.offers[feed.Envelope.To].continuedBy(feed) {
		return false
	}
	skipped := r.replayCost(next, newest)
	return skipped >= r.cfg.MinSkippedBytes && skipped*snapshotSpeedup > r.sm.CheckpointBytes()
}

// replayCost estimates what the entries from the first of a sample through last cost. The sample may be
// of unusually large entries, and the segments are mostly padding if entries are small: the lower figure counts.
func (r *Replica) replayCost(sample []core.Entry, last core.Instance) int64 {
	var bytes int64
	for k := range sample {
		bytes += int64(len(sample[k].Value))
	}
	first := sample[0].Instance
	count := int64(last - first + 1)
	return count*entryCost + min(count*(bytes/int64(len(sample))), r.log.BytesOf(first, last))
}

// noteSent follows a peer that catches up by log after an offer, until no checkpoint is ahead of it.
func (r *Replica) noteSent(feed core.Feed, entries []core.Entry) {
	o := &r.feeder.offers[feed.Envelope.To]
	if len(entries) == 0 || !o.continuedBy(feed) {
		return
	}
	last := entries[len(entries)-1].Instance
	o.through = max(o.through, last)
	if newest, _ := r.sm.Checkpoints(); last >= newest {
		*o = offer{}
	}
}
