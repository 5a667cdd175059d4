package replica

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

const (
	// feedBytes limits the total size of the log entries sent to a peer in one message.
	feedBytes = 1 << 20
	// maxFeedReads limits the number of concurrent log reads for lagging peers, so that catch-up
	// cannot starve other work.
	maxFeedReads = 2
	// maxQueuedFeeds limits the number of catch-up requests that may wait for a log read.
	maxQueuedFeeds = 64
)

// feeder sends chosen entries to peers that are catching up.
type feeder struct {
	queue        []core.Feed
	runningReads int     // number of log reads in progress, at most maxFeedReads
	offers       []offer // snapshot offered to each peer, by peer index
	// salvage is the pending request to read entries for the node itself, and salvaging is true
	// while such a read is in progress.
	salvage   core.Salvage
	salvaging bool
	// sent holds, by peer index, the last instance that was sent to the peer. A request that
	// continues from there needs no further comparison of histories.
	sent [core.MaxSeats]sentEntry
}

type sentEntry struct {
	to       core.Incarnation
	instance core.Instance
}

// push queues a peer's request for entries. A retransmitted request replaces the queued original,
// because otherwise a slow read would be followed by a burst of duplicate responses.
func (f *feeder) push(feed core.Feed) {
	k := slices.IndexFunc(f.queue, func(q core.Feed) bool { return q.Envelope.To == feed.Envelope.To && q.From == feed.From })
	if k < 0 {
		f.queue = append(f.queue, feed)
		return
	}
	f.queue[k] = feed
}

func (r *Replica) startFeeds(now core.Time) {
	f := &r.feeder
	if over := len(f.queue) - maxQueuedFeeds; over > 0 { // peers retry dropped requests
		f.queue = append(f.queue[:0], f.queue[over:]...)
	}
	k := 0
	for ; k < len(f.queue) && f.runningReads < maxFeedReads; k++ {
		r.startFeed(now, f.queue[k])
	}
	f.queue = append(f.queue[:0], f.queue[k:]...)
}

func (r *Replica) startFeed(now core.Time, feed core.Feed) {
	if feed.From < r.log.Stats().Base {
		r.offerSnapshot(feed)
		return
	}
	continues := r.feeder.sent[feed.Envelope.To] == sentEntry{feed.Envelope.ToInc, feed.From - 1}
	if feed.Previous != 0 && feed.From > r.log.Stats().Base && !continues {
		r.comparePrevious(feed)
		return
	}
	r.maintenance.noteFeed(feed.Envelope.To, feed.From, now)
	r.endTransfer(now, feed)
	maxBytes := r.log.StepBytes(feedBytes)
	if entries := r.log.Cached(feed.From, feed.Through, maxBytes); len(entries) > 0 {
		r.sendFeed(feed, entries)
		return
	}
	read := r.log.NextRead(feed.From, feed.Through, maxBytes)
	r.feeder.runningReads++
	r.startJob(JobRead, read.Run, func(at core.Time) { r.finishFeed(at, feed, read) })
}

// comparePrevious reads the entry that precedes the requested ones, and serves the request only if
// the peer holds the same value. The peer would otherwise append this history to a different one.
// If the entry is unreadable, the Node's comparison of the lineages has to suffice.
func (r *Replica) comparePrevious(feed core.Feed) {
	read := r.log.NextRead(feed.From-1, feed.From-1, 1)
	r.feeder.runningReads++
	r.startJob(JobRead, read.Run, func(now core.Time) {
		r.feeder.runningReads--
		entries, err := r.log.FinishRead(read)
		switch {
		case errors.Is(err, tlog.ErrMoved):
		case err == nil && entries[0].Value.Sum() != feed.Previous:
			r.step(now, core.Mismatch{Feed: feed})
			return
		default:
			r.noteLogError(now, err)
			feed.Previous = 0
		}
		r.startFeed(now, feed)
	})
}

func (r *Replica) finishFeed(now core.Time, feed core.Feed, read *tlog.ReadJob) {
	r.feeder.runningReads--
	entries, err := r.log.FinishRead(read)
	switch {
	case errors.Is(err, tlog.ErrMoved):
		r.startFeed(now, feed)
		return
	case err != nil: // the entries are removed or corrupt, so offer a snapshot instead
		r.noteLogError(now, err)
		r.offerSnapshot(feed)
		return
	}
	r.sendFeed(feed, entries)
}

// sendFeed sends entries in response to a peer's request, or offers a snapshot instead if the size
// of the entries suggests that a snapshot would be faster.
func (r *Replica) sendFeed(feed core.Feed, entries []core.Entry) {
	if r.snapshotIsFaster(feed, entries) {
		r.offerSnapshot(feed)
		return
	}
	r.noteSent(feed, entries)
	r.feeder.sent[feed.Envelope.To] = sentEntry{feed.Envelope.ToInc, entries[len(entries)-1].Instance}
	env := feed.Envelope
	env.Msg = &core.Entries{Commit: feed.Commit, Entries: entries}
	r.output.Send = append(r.output.Send, env)
}
