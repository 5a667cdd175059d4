package replica

import (
	"errors"
	"slices"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// This file reads chosen entries for the archiver, from this node's log or else from a peer's. A new
// master may have a short log, for example after it has installed a snapshot.
//
// A read first tries the local log, and then the peer that served the previous read. If neither has
// the entries, it proceeds in rounds. Each round asks every node that has not yet reported that it
// lacks them.

// maxReadRounds is the number of rounds after which a read stops waiting for nodes that are down.
// A round lasts for a disk timeout.
const maxReadRounds = 6

// ErrLogsTooShort is returned if no node that responds has the requested entry in its log.
var ErrLogsTooShort = errors.New("no node's log reaches back that far")

// chosenReads holds the state of readChosen, and of the reads that serve it on a peer.
type chosenReads struct {
	remote  []*chosenRead // reads that are waiting for peers
	lastID  uint64
	sources core.SeatSet // the peer that served the previous remote read, if any
	// queue holds the reads that are waiting for this node's log. They run one at a time, so that
	// lagging peers always have one of the maxFeedReads.
	queue   []localRead
	running bool
}

type chosenRead struct {
	request core.LogRead
	done    func(now core.Time, entries []core.Entry, err error) // nil once it has been called
	lacking core.SeatSet                                         // nodes that lack the first entry
	rounds  int
	roundAt core.Time // time of the next round
	// shortcut is true while only the source of the previous read has been asked.
	shortcut bool
}

type localRead struct {
	requester core.Seat
	request   core.LogRead
	done      func(now core.Time, entries []core.Entry, err error)
}

// readChosen reads a non-empty prefix of the entries in the range [from, through], which must not
// exceed the commit index. The size of the entries is about maxBytes at most, except that the first
// entry is always included.
//
// done is called once, and never before readChosen has returned. It is not called if the Replica is
// closed or reopened first. Its error is ErrLogsTooShort, or ErrNotMaster if the entries would have
// to come from a peer and this node is not the master.
func (r *Replica) readChosen(_ core.Time, from, through core.Instance, maxBytes int, done func(core.Time, []core.Entry, error)) {
	if from == 0 || from > through || through > r.node.Commit() {
		assertf("cannot read instances %d to %d with commit index %d", from, through, r.node.Commit())
	}
	reads := &r.chosenReads
	reads.lastID++
	ticket := core.Ticket{Origin: r.cfg.Core.ProcessID, Number: reads.lastID}
	request := core.LogRead{Ticket: ticket, From: from, Through: through, MaxBytes: uint32(min(maxBytes, core.MaxBatchBytes))}
	read := &chosenRead{request: request, done: done}
	r.queueLocalRead(r.cfg.Core.Self, request, func(now core.Time, entries []core.Entry, err error) {
		if err == nil {
			r.completeRead(now, read, entries, nil)
			return
		}
		if lacksEntry(err) {
			read.lacking = read.lacking.With(r.cfg.Core.Self)
		}
		reads.remote = append(reads.remote, read)
		read.roundAt = now
		read.shortcut = r.askPeers(read, reads.sources) != 0
		if read.shortcut {
			read.roundAt = now.Add(r.node.DiskTimeout())
		}
	})
}

// lacksEntry reports whether a read of the log has failed for good. Damage may yet be repaired.
func lacksEntry(err error) bool {
	return errors.Is(err, tlog.ErrCollapsed) || errors.Is(err, tlog.ErrNotHeld)
}

func (r *Replica) completeRead(now core.Time, read *chosenRead, entries []core.Entry, err error) {
	done := read.done
	if done == nil {
		return
	}
	read.done = nil
	r.chosenReads.remote = slices.DeleteFunc(r.chosenReads.remote, func(other *chosenRead) bool { return other == read })
	done(now, entries, err)
}

// askPeers sends the request to those of the given peers that may have the entries, and returns them.
func (r *Replica) askPeers(read *chosenRead, peers core.SeatSet) (asked core.SeatSet) {
	request := read.request
	request.MaxBytes = min(request.MaxBytes, feedBytes)
	for _, env := range r.node.AddressLogKeepers(&request) {
		if peers.Has(env.To) && !read.lacking.Has(env.To) {
			asked = asked.With(env.To)
			r.output.Send = append(r.output.Send, env)
		}
	}
	return asked
}

// allLack reports whether this node and all its peers lack the entries.
func (r *Replica) allLack(read *chosenRead) bool {
	mayHave := func(env core.Envelope) bool { return !read.lacking.Has(env.To) }
	return read.lacking.Has(r.cfg.Core.Self) && !slices.ContainsFunc(r.node.AddressLogKeepers(&read.request), mayHave)
}

// chosenReadsDue returns the time at which a read starts its next round or fails, or core.Never.
func (r *Replica) chosenReadsDue() core.Time {
	due := core.Never
	for _, read := range r.chosenReads.remote {
		due = min(due, read.roundAt)
	}
	return due
}

func (r *Replica) tickChosenReads(now core.Time) {
	for _, read := range slices.Clone(r.chosenReads.remote) {
		switch {
		case !r.Leads():
			r.completeRead(now, read, nil, ErrNotMaster)
		case now < read.roundAt:
		case read.rounds == maxReadRounds || r.allLack(read):
			r.completeRead(now, read, nil, ErrLogsTooShort)
		default:
			r.startReadRound(now, read)
		}
	}
}

func (r *Replica) startReadRound(now core.Time, read *chosenRead) {
	self := r.cfg.Core.Self
	read.shortcut = false
	read.rounds++
	read.roundAt = now.Add(r.node.DiskTimeout())
	r.askPeers(read, ^core.SeatSet(0))
	if read.lacking.Has(self) {
		return
	}
	r.queueLocalRead(self, read.request, func(now core.Time, entries []core.Entry, err error) {
		if err == nil {
			r.completeRead(now, read, entries, nil)
		} else if lacksEntry(err) {
			r.noteLacking(now, read, self)
		}
	})
}

func (r *Replica) noteLacking(now core.Time, read *chosenRead, seat core.Seat) {
	read.lacking = read.lacking.With(seat)
	if read.shortcut || r.allLack(read) {
		read.roundAt = now
	}
}

// onLogReadReply handles a peer's response. The Node has already dropped the responses of peers
// whose history conflicts with its own.
func (r *Replica) onLogReadReply(now core.Time, from core.Seat, m *core.LogReadReply) {
	reads := &r.chosenReads
	k := slices.IndexFunc(reads.remote, func(read *chosenRead) bool { return read.request.Ticket == m.Ticket })
	if k < 0 {
		return
	}
	read := reads.remote[k]
	if len(m.Entries) == 0 {
		r.noteLacking(now, read, from)
		return
	}
	if m.Entries[0].Instance == read.request.From && m.Entries[len(m.Entries)-1].Instance <= read.request.Through {
		reads.sources = core.SeatSet(0).With(from)
		r.completeRead(now, read, m.Entries, nil)
	}
}

// onLogRead serves a peer's request. After a read that found damage, it sends no response, so that
// the peer asks again.
func (r *Replica) onLogRead(env core.Envelope, m *core.LogRead) {
	request := *m
	request.MaxBytes = min(request.MaxBytes, feedBytes)
	r.queueLocalRead(env.From, request, func(_ core.Time, entries []core.Entry, err error) {
		if err != nil && !lacksEntry(err) || r.node.Excludes(env.From) {
			return
		}
		r.reply(env, &core.LogReadReply{Ticket: request.Ticket, Entries: entries})
	})
}

// queueLocalRead queues a read of this node's log. It drops a repeated request while the original is
// still queued, and a peer's request while the queue is full.
func (r *Replica) queueLocalRead(requester core.Seat, request core.LogRead, done func(core.Time, []core.Entry, error)) {
	reads := &r.chosenReads
	repeats := func(q localRead) bool { return q.requester == requester && q.request.Ticket == request.Ticket }
	full := len(reads.queue) >= maxQueuedFeeds && requester != r.cfg.Core.Self
	if !full && !slices.ContainsFunc(reads.queue, repeats) {
		reads.queue = append(reads.queue, localRead{requester, request, done})
	}
}

// startLocalRead starts the oldest queued read. Even a read from memory uses a job, so that its
// result arrives before the next Flush and not in the middle of this one.
func (r *Replica) startLocalRead() {
	reads := &r.chosenReads
	if reads.running || len(reads.queue) == 0 || r.feeder.runningReads >= maxFeedReads {
		return
	}
	next := reads.queue[0]
	reads.queue = slices.Delete(reads.queue, 0, 1)
	run, result := r.prepareLocalRead(next.request)
	reads.running = true
	r.feeder.runningReads++
	r.startJob(JobRead, run, func(now core.Time) {
		reads.running = false
		r.feeder.runningReads--
		entries, err := result()
		if errors.Is(err, tlog.ErrMoved) {
			reads.queue = append(reads.queue, next)
			return
		}
		if err != nil {
			entries = nil
			r.noteLogError(now, err)
		}
		next.done(now, entries, err)
	})
}

// prepareLocalRead returns the work of a read job, and the function that yields its result.
func (r *Replica) prepareLocalRead(request core.LogRead) (run func(), result func() ([]core.Entry, error)) {
	through := min(request.Through, r.node.Commit())
	if request.From == 0 || request.From > through {
		return func() {}, func() ([]core.Entry, error) { return nil, tlog.ErrNotHeld }
	}
	maxBytes := r.log.StepBytes(int(request.MaxBytes))
	if entries := r.log.Cached(request.From, through, maxBytes); len(entries) > 0 {
		return func() {}, func() ([]core.Entry, error) { return entries, nil }
	}
	job := r.log.NextRead(request.From, through, maxBytes)
	return job.Run, func() ([]core.Entry, error) { return r.log.FinishRead(job) }
}
