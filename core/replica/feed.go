package replica

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// feedBytes is how much of the log goes to a peer in one message. maxFeedReads limits the
// concurrent reads for peers, so that catch-up never crowds out other work.
const (
	feedBytes      = 1 << 20
	maxFeedReads   = 2
	maxQueuedFeeds = 64
)

// feeder sends chosen entries to peers that lack them.
type feeder struct {
	queue        []core.Feed
	runningReads int     // at most maxFeedReads
	offers       []offer // by seat
}

// push queues a peer's request for entries. A retransmission replaces the request that still
// waits, or a slow read would be followed by a burst of duplicate answers.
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
	if over := len(f.queue) - maxQueuedFeeds; over > 0 { // a peer repeats a dropped request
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
	r.upkeep.noteFeed(feed.Envelope.To, feed.From, now)
	maxBytes := r.log.StepBytes(feedBytes)
	if entries := r.log.Cached(feed.From, feed.Through, maxBytes); len(entries) > 0 {
		r.sendFeed(feed, entries)
		return
	}
	read := r.log.NextRead(feed.From, feed.Through, maxBytes)
	r.feeder.runningReads++
	r.startJob(JobRead, read.Run, func(at core.Time) { r.finishFeed(at, feed, read) })
}

func (r *Replica) finishFeed(now core.Time, feed core.Feed, read *tlog.ReadJob) {
	r.feeder.runningReads--
	entries, err := r.log.FinishRead(read)
	switch {
	case errors.Is(err, tlog.ErrMoved):
		r.startFeed(now, feed)
		return
	case err != nil: // the entries are removed or damaged, but the checkpoint may cover them
		r.offerSnapshot(feed)
		return
	}
	r.sendFeed(feed, entries)
}

// sendFeed answers a request with its first entries, unless they show that a snapshot is faster.
func (r *Replica) sendFeed(feed core.Feed, entries []core.Entry) {
	if r.snapshotIsFaster(feed, entries) {
		r.offerSnapshot(feed)
		return
	}
	r.noteSent(feed, entries)
	env := feed.Envelope
	env.Msg = &core.Entries{Commit: feed.Commit, Entries: entries}
	r.output.Send = append(r.output.Send, env)
}
