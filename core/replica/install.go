package replica

import (
	"errors"
	"fmt"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/tlog"
)

// How long a chunk is awaited at first (a fifth of a lease period, if that is
// shorter), and how often it is asked for, before another peer's turn comes. Each time it
// is awaited twice as long: it may be one large value on a slow link, where each question
// too many is answered by another copy, and all that follows waits behind that. Once all peers
// have fallen silent, each is asked once more, and so has twice as long.
const (
	chunkWait = time.Second
	fewTries  = 4
)

// installer installs a snapshot beside the running state machine: it asks for
// chunks one by one, and when the last one is in place lets everything stop for a
// moment to go on from it (in order: temporary file, verify, sync, rename, directory
// sync; then a new segment of the log; only then old ones may go).
//
//	idle -> fetching -> (last chunk) -> quiet -> finishing -> installed
//
// What was taken in stays when a source is lost: the next one goes on behind it,
// if it has a snapshot of the same instance.
type installer struct {
	phase    installPhase
	from     core.Seat
	instance core.Instance // of the snapshot; 0: whatever comes
	newest   bool          // the source was asked for its newest: it has nothing else to give
	imp      core.Import
	busy     bool // a job is out
	awaits   bool // a chunk was asked for
	deadline core.Instant
	tries    int
	vain     int           // how many peers fell silent since the last snapshot was installed
	since    core.Instant  // when the present source was first asked
	lost     time.Duration // time since then in which nothing came
	asked    core.Instant  // when the next chunk was first asked for
	sent     core.Instant  // when it was last asked for
	patience time.Duration // how long to wait for it, by the chunk before; 0: none came yet
	chunks   uint64
	done     uint64        // snapshots installed
	logBase  core.Instance // the log must still begin above this; 0: it does
	setting  []byte        // as of logBase
	error    string        // why the last try ended
}

type installPhase uint8

const (
	installIdle installPhase = iota
	installFetching
	installQuiet     // all chunks are in: waits until nothing runs
	installFinishing // the file is put in place
)

// onInstall takes up an offer.
func (r *Replica) onInstall(now core.Instant, src core.SnapshotSource) {
	in := &r.inst
	if in.phase != installIdle || in.busy || r.stopping.on {
		return
	}
	if in.imp != nil && src.Instance != 0 && in.imp.Instance() != src.Instance {
		r.abortImport()
	}
	in.phase, in.from, in.instance, in.tries = installFetching, src.From, src.Instance, 0
	in.newest = src.Instance == 0
	in.since, in.lost = now, 0
	r.step(now, core.Installing{On: true})
	r.askChunk(now)
}

// askChunk asks for the chunk behind what is taken in.
func (r *Replica) askChunk(now core.Instant) {
	in := &r.inst
	m := &core.SnapshotFetch{Instance: in.instance, Begin: true}
	if in.imp != nil {
		m.Instance = in.imp.Instance()
		m.After, m.Begin = in.imp.After()
	}
	if in.sent = now; in.tries == 0 {
		in.asked = now
	}
	first := r.firstWait()
	wait := max(first<<in.tries, min(in.patience, first<<(r.chunkTries()-1)))
	in.awaits, in.deadline = true, min(now.Add(wait), r.chunkDue())
	r.out.Send = append(r.out.Send, r.node.Address(in.from, m))
}

func (r *Replica) firstWait() time.Duration { return min(chunkWait, r.cfg.Core.LeasePeriod/5) }

// chunkTries is how often a chunk is asked for, unless the last one took long.
func (r *Replica) chunkTries() int {
	return fewTries + min(r.vainRounds(), 1)
}

// vainRounds is how often every peer has fallen silent since the last snapshot was installed.
// As long as one hasn't, it may be that only the others are dead.
func (r *Replica) vainRounds() int {
	peers := 0 // learners are asked for nothing
	for _, seat := range r.node.Voters() {
		if seat != r.cfg.Core.Self {
			peers++
		}
	}
	return r.inst.vain / max(peers, 1)
}

// chunkDue is when the source of a chunk is given up, however few requests it got.
func (r *Replica) chunkDue() core.Instant {
	return r.inst.asked.Add(r.firstWait() * (1<<r.chunkTries() - 1))
}

// missedAt is when a silent source is given up because nobody leads: a node that installs a
// snapshot doesn't stand for election, and all that could may be waiting for a node whose small
// messages pass and whose large ones don't.
func (r *Replica) missedAt() core.Instant {
	in := &r.inst
	if in.phase != installFetching || !in.awaits {
		return core.Never
	}
	return max(r.node.MissedAt(), in.asked.Add(r.cfg.Core.LeasePeriod/2))
}

// wearies reports whether the source leaves so many requests unanswered that most of the time
// was lost: its link may lose every other message for good while another peer's
// is sound. In each round they get twice the time of the one before, since all may be like that.
func (r *Replica) wearies(now core.Instant) bool {
	in := &r.inst
	most := r.firstWait() * (1<<min(fewTries+r.vainRounds(), 20) - 1)
	return in.lost >= most && 2*in.lost >= now.Sub(in.since)
}

// onSnapshotChunk takes in an answer; what wasn't asked for is ignored.
func (r *Replica) onSnapshotChunk(now core.Instant, env core.Envelope) {
	in := &r.inst
	m := env.Msg.(*core.SnapshotChunk)
	if in.phase != installFetching || in.busy || !in.awaits || env.From != in.from {
		return
	}
	if m.Gone {
		r.abortImport()
		if in.newest { // a page of it may be damaged: somebody else's turn
			r.giveUpInstall(now, "the peer has no snapshot that it can read")
			return
		}
		in.instance, in.newest = 0, true
		r.askChunk(now)
		return
	}
	if in.imp == nil && !r.beginImport(now, m) {
		return
	}
	after, begin := in.imp.After()
	if m.Instance != in.imp.Instance() || m.Begin != begin || m.After != sumOf(after) {
		return // an answer to an earlier question
	}
	in.awaits, in.busy, in.tries, in.deadline = false, true, 0, core.Never
	in.patience = 2 * now.Sub(in.asked)
	var err error
	r.job(JobImport, func() { err = in.imp.Add(m.Bytes) }, func(now core.Instant) { r.finishChunk(now, m.Done, err) })
}

func (r *Replica) beginImport(now core.Instant, m *core.SnapshotChunk) bool {
	in := &r.inst
	if m.Instance <= r.applier.applied && !r.rebuilding || !m.Begin {
		r.giveUpInstall(now, "the peer's snapshot is not newer")
		return false
	}
	if m.Instance+1 < r.log.Stats().Base { // a node that rebuilds had a checkpoint that nobody else has yet
		r.giveUpInstall(now, "the peer's snapshot ends before the log begins")
		return false
	}
	imp, err := r.sm.Import(m.Manifest)
	if err != nil {
		r.giveUpInstall(now, err.Error())
		return false
	}
	in.imp, in.instance = imp, m.Instance
	return true
}

func (r *Replica) finishChunk(now core.Instant, last bool, err error) {
	in := &r.inst
	in.busy = false
	switch {
	case err != nil:
		r.abortImport()
		r.giveUpInstall(now, err.Error())
	case last:
		in.chunks++
		in.phase = installQuiet
	default:
		in.chunks++
		r.askChunk(now)
	}
}

// giveUpInstall ends a try. What was taken in stays for the next one.
func (r *Replica) giveUpInstall(now core.Instant, why string) {
	in := &r.inst
	in.phase, in.awaits, in.deadline, in.error = installIdle, false, core.Never, why
	r.step(now, core.Installing{On: false})
}

func (r *Replica) abortImport() {
	if r.inst.imp != nil {
		r.inst.imp.Abort()
		r.inst.imp = nil
	}
}

// tickInstall asks again, gives a silent source up, goes on once nothing else runs, and
// throws away what is of no more use.
func (r *Replica) tickInstall(now core.Instant) {
	in := &r.inst
	switch {
	case in.phase == installIdle && in.imp != nil && in.imp.Instance() <= r.applier.applied && !r.rebuilding:
		r.abortImport() // the log was faster: nobody will be asked for the rest
	case now >= r.missedAt():
		r.giveUpInstall(now, "nobody leads, and the peer is silent")
	case in.phase == installFetching && in.awaits && now >= in.deadline:
		r.missChunk(now)
	case in.phase == installQuiet && r.idle():
		r.finishImport(now)
	}
}

// missChunk asks again for a chunk that didn't come in time, or gives its source up.
func (r *Replica) missChunk(now core.Instant) {
	in := &r.inst
	in.tries++
	in.lost += now.Sub(in.sent)
	if now >= r.chunkDue() || r.wearies(now) {
		in.vain++
		r.giveUpInstall(now, fmt.Sprintf("no answer from %s", r.node.NameOf(in.from)))
		return
	}
	r.askChunk(now)
}

// finishImport puts the snapshot in place: from here on a restart finds it.
func (r *Replica) finishImport(now core.Instant) {
	in := &r.inst
	if in.imp.Instance() <= r.applier.applied && !r.rebuilding {
		r.abortImport()
		r.giveUpInstall(now, "the log was faster")
		return
	}
	in.phase, in.busy = installFinishing, true
	var err error
	r.job(JobImport, func() { err = in.imp.Finish() }, func(now core.Instant) { r.installed(now, err) })
}

// installed goes on from the snapshot: the state machine first, then the node,
// then a new segment of the log that begins above it.
func (r *Replica) installed(now core.Instant, err error) {
	in := &r.inst
	in.busy = false
	switch {
	case errors.Is(err, core.ErrSnapshot), errors.Is(err, disk.ErrFull):
		r.abortImport()
		r.giveUpInstall(now, err.Error())
		return
	case err != nil:
		// It may be in place by now, and the present state only a file without a name.
		r.out.Fatal = fmt.Errorf("the snapshot could not be put in place, so this node stops: %w", err)
		return
	}
	r.show(nil, 0) // a view on the old state would keep its file
	if err := r.sm.Adopt(in.imp); err != nil {
		r.out.Fatal = fmt.Errorf("the installed snapshot can't be opened: %w", err)
		return
	}
	through := in.imp.Instance()
	in.imp = nil
	in.phase, in.deadline, in.error = installIdle, core.Never, ""
	in.done++
	in.vain = 0
	r.rebuilding, r.resetting = false, "" // what was to be set aside is gone
	clear(r.upkeep.fed)                   // what peers were given before is void here
	r.applier.applied = through
	r.failCovered(through)
	r.ckpt.frozen, r.ckpt.written, r.ckpt.more = 0, true, true
	r.ckpt.newest, _ = r.sm.Checkpoints()
	r.step(now, core.Installed{Through: through, Setting: r.sm.Setting()})
	in.logBase, in.setting = through, r.sm.Setting()
	r.noteApplied(now) // the old state may have been full, or dirty
}

// startLogInstall begins the segment above the snapshot. Nothing else syncs the
// log meanwhile.
func (r *Replica) startLogInstall() {
	r.syncing = true
	j := r.log.NextInstall(r.inst.logBase, r.inst.setting)
	r.job(JobSync, j.Run, func(now core.Instant) { r.finishLogInstall(now, j) })
}

func (r *Replica) finishLogInstall(now core.Instant, j *tlog.InstallJob) {
	r.syncing = false
	err := r.log.FinishInstall(j)
	if errors.Is(err, tlog.ErrNoSpace) {
		r.noteFull(now)
		return
	}
	if err != nil {
		r.out.Fatal = fmt.Errorf("the log could not begin above the snapshot, so this node stops: %w", err)
		return
	}
	r.space.full, r.inst.logBase = false, 0
	r.upkeep.soon(now)
	r.sealAt = now.Add(sealAfter)
}

// quiet says that nothing new may start: a snapshot is about to take the state
// machine's place, or it is about to be thrown away.
func (r *Replica) quiet() bool {
	return r.inst.phase == installQuiet || r.inst.phase == installFinishing || r.resetting != ""
}

// AwaitsJob reports whether anything here waits for the end of a job. If none is out it waits
// for ever.
func (r *Replica) AwaitsJob() bool { return !r.idle() || r.feeder.out > 0 || r.space.busy }

// idle says that nothing runs that touches the state machine or the log's files.
func (r *Replica) idle() bool {
	return !r.applier.busy && !r.ckpt.busy && !r.syncing && !r.exporting && !r.upkeep.busy && !r.inst.busy
}
