package rules

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// Endless judges a process that has no job out.
func CheckNotAwaitingJob(seat core.Seat, awaits bool) *oracle.Violation {
	if awaits {
		return oracle.Violated("bounded-resources", "n%d waits for the end of a job, and none is under way", seat)
	}
	return nil
}

// CheckNotAwaitingMemory judges that a process with nothing under way waits for room in memory only while
// its store has none: no event would tell it.
func CheckNotAwaitingMemory(seat core.Seat, waits, full bool) *oracle.Violation {
	if waits && !full {
		return oracle.Violated("bounded-resources", "n%d waits for room in memory, and there is some", seat)
	}
	return nil
}

// CheckMessageSize judges how much a message tells that repeats what is undecided: what is too
// long for a frame never arrives, however often it is sent.
func CheckMessageSize(env *core.Envelope, limit int) *oracle.Violation {
	var values []core.Value
	if m, ok := env.Msg.(*core.Accept); ok {
		values = m.Values
	}
	if m, ok := env.Msg.(*core.Promise); ok {
		for _, e := range m.Entries {
			values = append(values, e.Value)
		}
	}
	bytes := 0
	for _, v := range values[min(1, len(values)):] {
		bytes += len(v)
	}
	if bytes > limit {
		return oracle.Violated("bounded-resources", "n%d sent %s, with %d bytes behind the first value, and should send %d at most", env.From, oracle.Describe(env.Msg), bytes, limit)
	}
	return nil
}

// MaxSpins is how many turns in a row may ask for the next one at once.
const MaxSpins = 100

// Spinning judges how often in a row a process has asked for the next turn at once.
func CheckSpins(seat core.Seat, spins int) *oracle.Violation {
	if spins > MaxSpins {
		return oracle.Violated("bounded-resources", "n%d spins: it asks to be woken at an instant that has passed, %d times in a row", seat, spins)
	}
	return nil
}

// Ending judges the jobs that a process gives out as it tells that it must end: what it
// begins to write then goes to a log or a store that has just failed it.
func CheckNoWritesAfterFatal(seat core.Seat, jobs []*replica.Job) *oracle.Violation {
	for _, j := range jobs {
		if j.Kind == replica.JobSync || j.Kind == replica.JobCheckpoint {
			return oracle.Violated("bounded-resources", "n%d's process is about to end, and began a job of the kind %s", seat, j.Kind)
		}
	}
	return nil
}

// Undone judges what came of a second look.
func CheckNoWorkLeft(seat core.Seat, now, wake core.Time, again *replica.Output) *oracle.Violation {
	switch {
	case again.Fatal != nil:
		return oracle.Violated("no-work-left", "n%d should have stopped in this turn, and would only when something else happens: %v", seat, again.Fatal)
	case len(again.Jobs) > 0:
		return oracle.Violated("no-work-left", "n%d should have begun a job in this turn, and would have waited %s with it: %v", seat, wake.Sub(now), again.Jobs[0].Kind)
	case len(again.Responses) > 0:
		return oracle.Violated("no-work-left", "n%d should have answered a client in this turn, and would have waited %s with it", seat, wake.Sub(now))
	case len(again.Send) > 0:
		return oracle.Violated("no-work-left", "n%d should have sent a message in this turn, and would have waited %s with it: %s", seat, wake.Sub(now), oracle.Describe(again.Send[0].Msg))
	case again.Wake < wake:
		return oracle.Violated("no-work-left", "n%d asked to be woken in %s, and has something to do in %s", seat, wake.Sub(now), again.Wake.Sub(now))
	}
	return nil
}

// Restless judges the candidacies in a cluster at rest.
func CheckIdleElections(campaigns, limit uint64) *oracle.Violation {
	if campaigns > limit {
		return oracle.Violated("liveness", "in a cluster at rest nodes stood for election %d times in %d lease periods, and %d times are enough", campaigns, IdlePeriods, limit)
	}
	return nil
}

// Talkative judges the messages in a cluster at rest.
func CheckIdleMessages(messages, limit uint64) *oracle.Violation {
	if messages > limit {
		return oracle.Violated("liveness", "a cluster at rest sent %d messages in %d lease periods, and %d are enough", messages, IdlePeriods, limit)
	}
	return nil
}

// Writing judges the syncs of logs in a cluster at rest.
func CheckIdleSyncs(syncs, limit uint64) *oracle.Violation {
	if syncs > limit {
		return oracle.Violated("liveness", "a cluster at rest wrote %d times to its logs in %d lease periods, and %d times are enough", syncs, IdlePeriods/2, limit)
	}
	return nil
}

// Upkeep is the part of check bounded-resources about the store's file: without new changes it is moved
// together and made shorter for a while, and then left alone.
type StoreMaintenance struct {
	Checkpoint core.Instance // checkpoint
	Slices     int           // of work since it was made
	Pages      int           // in the file, at most, since then
}

// MaxSlices is how many slices may do nothing but look after so many pages: a slice writes
// one at least, and some pages are moved more than once.
func MaxSlices(pages int) int { return 100 + 10*pages }

// Sliced judges a slice of work on a store.
func (u *StoreMaintenance) CheckSlice(seat core.Seat, newest core.Instance, pages int) *oracle.Violation {
	if newest != u.Checkpoint {
		*u = StoreMaintenance{Checkpoint: newest}
	}
	u.Slices++
	u.Pages = max(u.Pages, pages)
	if u.Slices > MaxSlices(u.Pages) {
		return oracle.Violated("bounded-resources", "n%d has worked on a file of %d pages %d times since its checkpoint at %d, without changes", seat, u.Pages, u.Slices, newest)
	}
	return nil
}

// Bloated judges so many pages, of which a part is used, where so many free ones are worth
// a vacuum, and a quarter of the file. It leaves a few more: what it needs for its own lists,
// and moved last.
func CheckFileSize(seat core.Seat, pages, used, vacuum int) *oracle.Violation {
	if limit := 24 + max(used+cmp.Or(vacuum, tree.DefaultVacuumPages), used*4/3); pages > limit {
		return oracle.Violated("bounded-resources", "the store's file of n%d stays at %d pages, of which %d are used: more than %d", seat, pages, used, limit)
	}
	return nil
}

// IdlePeriods is how many lease periods a cluster at rest is watched.
const IdlePeriods = 4
