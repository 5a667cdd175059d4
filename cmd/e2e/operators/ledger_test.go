//go:build e2e

package operators

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// keys is a set of updates.
type keys map[string]bool

func (k keys) intersects(other keys) bool {
	for key := range k {
		if other[key] {
			return true
		}
	}
	return false
}

// A disk holds the test's knowledge about one data directory. Its zero value stands for an empty directory.
type disk struct {
	holds keys // the updates that a client has read there. The directory may hold more.
	// foreign is true if the operator has started the directory for another cluster, or although it was no member. It is
	// final once the directory holds an update.
	foreign bool
	// uninvited is true if the directory is foreign only because its machine was no member at the last start.
	uninvited bool
	sent      *update // the last update that a client has sent through the directory, or nil
	// converting is true if only the data of an unfinished conversion is left in the directory. That data decides foreign.
	converting bool
	// outdated is true if the directory may have forgotten an update or a vote, and does not know it. A linearizable
	// read resets it.
	outdated bool
	// unreachable is true if no member could call the node at some time while the directory was empty.
	unreachable bool
	// accidental is true if the node has therefore created a new cluster, which is foreign. It must stop once it is called.
	accidental bool
	// established is true once the node has reported its vote after a linearizable read.
	established bool
	// removed is true if the cluster has removed the member while this directory held its data.
	removed bool
	// The field lacks holds the acknowledged updates that were missing from the last linearizable read.
	lacks keys
	// voters lists the directories of the voters at the time of the copy, if the directory is an image.
	voters []string
	// removals is the number of members that had been removed at the time of the copy, if the directory is an image.
	removals int
}

func (d *disk) unrelated() bool { return d.foreign && !d.accidental }

// An update is a write of a new key.
type update struct {
	key     string
	foreign bool
	ackedAt time.Time // zero if it was not acknowledged
	// copies has an entry for each directory of a voter that should hold the update. The entry is false while the actions
	// have destroyed that copy.
	copies map[string]bool
	// The field contradicts holds the acknowledged updates that the cluster had lost when this update was sent. No
	// history can contain both this update and one of those.
	contradicts keys
	// removals is the number of members that had been removed when the update was sent.
	removals int
	// excuse is the exclusion of the guarantees under which the update may be lost, or empty.
	excuse string
}

// A ledger checks safety, without reference to etcd. It follows all updates and directories, which it identifies by
// their paths. It is safe for concurrent use.
type ledger struct {
	mu      sync.Mutex
	updates []*update
	disks   map[string]*disk
	voters  map[string]bool // an entry is false for a voter that was added, and may not have its vote yet

	removals []string        // the directories of the removed members, in the order of their removal
	undone   map[string]bool // those of them that may be members again, because the cluster has gone back to an older state

	breaches map[string]string // the first example for each kind of failure
	excluded map[string]bool   // the exclusions that were needed
}

func newLedger() *ledger {
	return &ledger{disks: map[string]*disk{}, voters: map[string]bool{}, undone: map[string]bool{},
		breaches: map[string]string{}, excluded: map[string]bool{}}
}

func (l *ledger) disk(dir string) *disk {
	if l.disks[dir] == nil {
		l.disks[dir] = &disk{}
	}
	return l.disks[dir]
}

// state returns a copy of the knowledge about a directory.
func (l *ledger) state(dir string) *disk {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := *l.disk(dir)
	d.holds = maps.Clone(d.holds)
	return &d
}

// image returns the knowledge about a copy of a directory that is taken now.
func (l *ledger) image(dir string) *disk {
	d := l.state(dir)
	l.mu.Lock()
	defer l.mu.Unlock()
	d.voters = slices.Collect(maps.Keys(l.voters))
	d.removals = len(l.removals)
	return d
}

// hasHistory reports whether a directory is known to hold updates of the cluster under test.
func (l *ledger) hasHistory(dir string) bool {
	d := l.state(dir)
	return len(d.holds) > 0 && !d.foreign
}

// noteStart records whether a directory is meant for the cluster under test, unless its data has decided that. It is if
// its flags refer to that cluster, and its machine is a member.
func (l *ledger) noteStart(dir string, refersToCluster, member bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if d := l.disk(dir); len(d.holds) == 0 && !d.converting {
		d.foreign = !refersToCluster || !member
		d.uninvited = refersToCluster && !member
	}
}

func (l *ledger) noteUnreachable(dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if d := l.disk(dir); len(d.holds) == 0 {
		d.unreachable = true
	}
}

// noteRemoval records that the member in a directory was removed. If its machine is added again, the directory has no
// vote, and counts as a copy only of the updates that it shows. It may have missed those that were sent during the removal.
func (l *ledger) noteRemoval(dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.disk(dir)
	d.removed = len(d.holds) > 0
	d.established = false
	for _, u := range l.updates {
		delete(u.copies, dir)
	}
	l.removals = append(l.removals, dir)
	delete(l.undone, dir)
}

// noteOlderState records that the cluster may continue from a state that knows only the given number of removals.
func (l *ledger) noteOlderState(removals int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, dir := range l.removals[removals:] {
		l.undone[dir] = true
	}
}

// noteRecovery records that the cluster continues from a directory. Its node knows the removals that precede an update
// that it holds, and may have missed the later ones.
func (l *ledger) noteRecovery(dir string) {
	l.mu.Lock()
	known := 0
	for _, u := range l.updates {
		if l.disk(dir).holds[u.key] {
			known = max(known, u.removals)
		}
	}
	l.mu.Unlock()
	l.noteOlderState(known)
}

// setVoters records the voters. Those that are new count after noteVote, or at once if founding is true.
func (l *ledger) setVoters(dirs []string, founding bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	voters := map[string]bool{}
	for _, dir := range dirs {
		voters[dir] = l.voters[dir] || founding
	}
	l.voters = voters
}

func (l *ledger) breach(kind, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.breachLocked(kind, format, args...)
}

func (l *ledger) breachLocked(kind, format string, args ...any) {
	if l.breaches[kind] == "" {
		l.breaches[kind] = time.Now().Format("at 15:04:05.000, ") + fmt.Sprintf(format, args...)
	}
}

// newUpdate returns an update that a client is about to send through the given directory.
func (l *ledger) newUpdate(dir, machine string) *update {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.disk(dir)
	u := &update{key: fmt.Sprint(keyPrefix, len(l.updates), "/", machine), foreign: d.foreign, contradicts: d.lacks, copies: map[string]bool{}}
	u.removals = len(l.removals)
	for voter, counts := range l.voters {
		if counts {
			u.copies[voter] = true
		}
	}
	l.updates = append(l.updates, u)
	d.sent = u
	return u
}

func (l *ledger) noteAcknowledged(u *update) {
	l.mu.Lock()
	defer l.mu.Unlock()
	u.ackedAt = time.Now()
}

// noteLocalRead checks the result of a serializable read.
func (l *ledger) noteLocalRead(dir, machine string, held keys) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.observe(dir, machine, held)
}

// observe records what a directory holds, and checks that all of it belongs to the client's cluster.
func (l *ledger) observe(dir, machine string, held keys) {
	d := l.disk(dir)
	ours := func(u *update) bool { return held[u.key] && !u.foreign }
	switch {
	case len(d.holds) > 0:
	case d.sent != nil && held[d.sent.key]:
		// The directory was not empty at its last start, although no client had read its first update.
		d.foreign = d.sent.foreign
	case d.uninvited && l.undone[dir] && slices.ContainsFunc(l.updates, ours):
		// The removal was undone, and the cluster has taken the machine back.
		d.foreign = false
	}
	d.holds = held
	for _, u := range l.updates {
		if held[u.key] && u.foreign != d.foreign {
			l.breachLocked(foreignData, "a client of %s has read %s, which belongs to another cluster", machine, u.key)
		}
		if _, votes := l.voters[dir]; held[u.key] && votes {
			u.copies[dir] = true
		}
	}
}

// noteRead checks the result of a linearizable read, which must contain every update that was acknowledged before its start.
func (l *ledger) noteRead(dir, machine string, start time.Time, held keys) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.disk(dir)
	missing := func(u *update) bool {
		return !u.foreign && !u.ackedAt.IsZero() && u.ackedAt.Before(start) && !held[u.key]
	}
	lost := slices.IndexFunc(l.updates, func(u *update) bool { return missing(u) && u.excuse == "" })
	if lost >= 0 && len(held) == 0 && d.unreachable && !d.foreign {
		d.foreign = true
		d.accidental = true
		l.excluded[firstMemberUnreachable] = true
	}
	l.observe(dir, machine, held)
	if d.foreign {
		return
	}
	if lost >= 0 {
		u := l.updates[lost]
		l.breachLocked(lostUpdate, "a linearizable read on %s lacks %s, which was acknowledged at %s", machine, u.key, u.ackedAt.Format("15:04:05.000"))
	}
	d.lacks = keys{}
	for _, u := range l.updates {
		if missing(u) && u.excuse != "" {
			l.excluded[u.excuse] = true
			d.lacks[u.key] = true
		}
	}
	d.outdated = false
}

// noteVote records that the node in a directory has its vote. It must follow a linearizable read, because the membership in
// an older copy of a disk may be out of date.
func (l *ledger) noteVote(dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	d := l.disk(dir)
	d.established = !d.foreign
	if _, listed := l.voters[dir]; listed && d.established {
		l.voters[dir] = true
	}
}

// noteConversion records that all members but one must get their votes again, which they do as they copy its data.
func (l *ledger) noteConversion() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, d := range l.disks {
		d.established = false
	}
}

// replace records that an action has replaced the contents of a directory, and excuses the updates that this may lose.
func (l *ledger) replace(dir string, with *disk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disks[dir] = with
	for _, u := range l.updates {
		if _, counts := u.copies[dir]; counts {
			u.copies[dir] = with.holds[u.key]
		}
		if excuse := l.excuseFor(u); u.excuse == "" || excuse == majorityDestroyed {
			u.excuse = excuse
		}
	}
}

func (l *ledger) excuseFor(u *update) string {
	var copies, destroyed, holders int
	var anyOutdated bool
	for dir := range l.voters {
		d := l.disk(dir)
		anyOutdated = anyOutdated || d.outdated && !d.holds[u.key]
		if d.holds[u.key] {
			holders++
		}
		if intact, counts := u.copies[dir]; counts {
			copies++
			if !intact {
				destroyed++
			}
		}
	}
	switch {
	case 2*destroyed > copies:
		return majorityDestroyed
	case anyOutdated && 2*holders <= len(l.voters):
		// The others can form a majority without the update, because the outdated one does not know what it has lost.
		return olderCopyVotes
	case l.imagesOutvote(u):
		return olderCopyVotes
	}
	return ""
}

// imagesOutvote reports whether outdated images without the update form a majority of the voters that one of them knows.
// Such images do not know of later removals.
func (l *ledger) imagesOutvote(u *update) bool {
	lacks := func(d *disk) bool { return d != nil && d.outdated && d.voters != nil && !d.holds[u.key] }
	for _, d := range l.disks {
		lacking := 0
		for _, dir := range d.voters {
			if lacks(l.disks[dir]) {
				lacking++
			}
		}
		if lacks(d) && 2*lacking > len(d.voters) {
			return true
		}
	}
	return false
}

// keepOnly records that the operator has chosen a history. The updates in kept must survive. Of the others, only those
// that contradict this history may now be lost.
func (l *ledger) keepOnly(kept keys) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, u := range l.updates {
		if kept[u.key] {
			u.excuse = ""
		} else if u.excuse == "" && u.contradicts.intersects(kept) {
			u.excuse = historyChosen
		}
	}
}

// forget records that the operator has moved a directory away because a step demanded it. That excuses no update.
func (l *ledger) forget(dir string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disks[dir] = &disk{}
}

// losses returns the exclusions under which a directory lacked acknowledged updates at its last linearizable read.
func (l *ledger) losses(dir string) (excuses []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, u := range l.updates {
		if l.disk(dir).lacks[u.key] && !slices.Contains(excuses, u.excuse) {
			excuses = append(excuses, u.excuse)
		}
	}
	return excuses
}

// heldBy returns the updates that all of the directories hold, apart from those that are empty or foreign.
func (l *ledger) heldBy(dirs []string) (common keys) {
	for _, dir := range dirs {
		if !l.hasHistory(dir) {
			continue
		}
		holds := l.state(dir).holds
		if common == nil {
			common = holds
		}
		maps.DeleteFunc(common, func(key string, _ bool) bool { return !holds[key] })
	}
	return common
}

func (l *ledger) exclude(exclusion string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.excluded[exclusion] = true
}
