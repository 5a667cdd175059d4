package replica

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/rare"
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
	activityBase
	queue  []core.Feed
	offers []offer // snapshot offered to each peer, by peer index
	// fed records, for each peer index, the most recent catch-up request that was served.
	fed []feedProgress
	// sent holds, by peer index, the last instance that was sent to the peer. A request that
	// continues from there needs no further comparison of branches.
	sent [core.MaxSeats]sentEntry
}

type sentEntry struct {
	to       core.Incarnation
	instance core.Instance
}

type feedProgress struct {
	from       core.Instance
	sentAt     core.Time
	advancedAt core.Time // time of the last request that began later than the one before it
}

// growPeers extends the per-peer state to a peer table of the given length.
func (f *feeder) growPeers(peers int) {
	f.fed = append(f.fed, make([]feedProgress, peers-len(f.fed))...)
	f.offers = append(f.offers, make([]offer, peers-len(f.offers))...)
}

// noteFeed records that a peer is being sent entries starting at instance i.
func (f *feeder) noteFeed(seat core.Seat, i core.Instance, now core.Time) {
	p := &f.fed[seat]
	if i > p.from {
		p.advancedAt = now
	}
	p.from = i
	p.sentAt = now
}

// releaseLog stops retaining the log for lagging peers.
func (f *feeder) releaseLog() { clear(f.fed) }

// runningReads returns the number of log reads that count towards maxFeedReads.
func (f *feeder) runningReads() int { return f.jobs + f.r.logReader.jobs }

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

// start serves requests even after a failure, because the next master may need the entries.
func (f *feeder) start(now core.Time) {
	if over := len(f.queue) - f.r.limit(rare.QueuedFeeds, maxQueuedFeeds); over > 0 { // peers retry dropped requests
		f.queue = append(f.queue[:0], f.queue[over:]...)
	}
	k := 0
	for ; k < len(f.queue) && f.runningReads() < maxFeedReads; k++ {
		f.startFeed(now, f.queue[k])
	}
	f.queue = append(f.queue[:0], f.queue[k:]...)
}

func (f *feeder) startFeed(now core.Time, feed core.Feed) {
	if !f.r.may(sendEntries) {
		return
	}
	if feed.From < f.r.log.Stats().Base {
		f.offerSnapshot(feed)
		return
	}
	continues := f.sent[feed.Envelope.To] == sentEntry{feed.Envelope.ToInc, feed.From - 1}
	if feed.Previous != 0 && (feed.From > f.r.log.Stats().Base || feed.Distant) && !continues {
		f.comparePrevious(feed)
		return
	}
	f.noteFeed(feed.Envelope.To, feed.From, now)
	f.r.exporter.endTransfer(now, feed)
	maxBytes := f.r.log.StepBytes(feedBytes)
	if entries := f.r.log.Cached(feed.From, feed.Through, maxBytes); len(entries) > 0 {
		f.sendFeed(feed, entries)
		return
	}
	read := f.r.log.NextRead(feed.From, feed.Through, maxBytes)
	f.startSideJob(sendEntries, JobRead, read.Run, func(at core.Time) { f.finishFeed(at, feed, read) })
}

// comparePrevious reads the entries that precede the requested ones, and serves the request only if
// the peer holds the same values. The peer would otherwise append this branch to a different one.
//
// If a part of the peer's Window is unreadable, only the last entry is compared. If that one is unreadable too, the
// Node's comparison of the lineages has to suffice. If the lineages prove nothing either, the peer is offered a
// snapshot, so that it cannot mix two branches.
func (f *feeder) comparePrevious(feed core.Feed) {
	last := feed.From - 1
	first := last
	// If a snapshot has been installed but the log has not recorded it yet, the log may hold values that were
	// never chosen for the instances of that snapshot.
	if length := core.Instance(feed.Window.Len); length > 0 && f.r.installer.logFloor()+length <= last {
		first = feed.From - length
	}
	read := f.r.log.NextRead(first, last, core.MaxWindowBytes+core.MaxValueBytes)
	f.startSideJob(sendEntries, JobRead, read.Run, func(now core.Time) {
		entries, err := f.r.log.FinishRead(read)
		complete := err == nil && entries[len(entries)-1].Instance == last
		switch {
		case errors.Is(err, tlog.ErrMoved):
		case complete && feed.Contradicts(entries):
			f.r.step(now, core.Mismatch{Feed: feed})
			return
		case !complete && first < last:
			feed.Window = core.Window{}
		default:
			f.r.repair.noteLogError(now, err)
			feed.Previous = 0
			if !complete && feed.Distant && f.offerSnapshot(feed) {
				return
			}
		}
		f.startFeed(now, feed)
	})
}

func (f *feeder) finishFeed(now core.Time, feed core.Feed, read *tlog.ReadJob) {
	entries, err := f.r.log.FinishRead(read)
	switch {
	case errors.Is(err, tlog.ErrMoved):
		f.startFeed(now, feed)
		return
	case err != nil: // the entries are removed or corrupt, so offer a snapshot instead
		f.r.repair.noteLogError(now, err)
		f.offerSnapshot(feed)
		return
	}
	f.sendFeed(feed, entries)
}

// sendFeed sends entries in response to a peer's request, or offers a snapshot instead if the size
// of the entries suggests that a snapshot would be faster.
func (f *feeder) sendFeed(feed core.Feed, entries []core.Entry) {
	if f.snapshotIsFaster(feed, entries) {
		f.offerSnapshot(feed)
		return
	}
	f.noteSent(feed, entries)
	f.sent[feed.Envelope.To] = sentEntry{feed.Envelope.ToInc, entries[len(entries)-1].Instance}
	env := feed.Envelope
	env.Msg = &core.Entries{Commit: feed.Commit, Entries: entries}
	f.r.output.Send = append(f.r.output.Send, env)
}
