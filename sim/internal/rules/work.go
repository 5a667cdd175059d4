package rules

import (
	"cmp"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/sim/internal/oracle"
)

// CheckNotAwaitingJob checks that a process without running jobs is not waiting for a job to
// complete.
func CheckNotAwaitingJob(seat core.Seat, awaits bool) *oracle.Violation {
	if awaits {
		return oracle.Violated("bounded-resources", "n%d is waiting for a job to complete, but no job is running", seat)
	}
	return nil
}

// CheckNotAwaitingMemory checks that an otherwise idle process waits for memory only while its
// store is full. No event would wake the process if memory were already available.
func CheckNotAwaitingMemory(seat core.Seat, waits, full bool) *oracle.Violation {
	if waits && !full {
		return oracle.Violated("bounded-resources", "n%d is waiting for memory, but its store is not full", seat)
	}
	return nil
}

// CheckMessageSize checks that the values in an Accept or Promise, not counting the first, total at
// most limit bytes. A message that exceeds the maximum frame size is never delivered, however often
// it is retransmitted.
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
		return oracle.Violated("bounded-resources", "n%d sent %s with %d bytes after the first value, but the limit is %d", env.From, oracle.Describe(env.Msg), bytes, limit)
	}
	return nil
}

// MaxSpins is the maximum number of consecutive event loop iterations that may request an immediate
// wake-up.
const MaxSpins = 100

// CheckSpins checks that a process is not busy-looping. spins is the number of consecutive
// iterations that requested an immediate wake-up.
func CheckSpins(seat core.Seat, spins int) *oracle.Violation {
	if spins > MaxSpins {
		return oracle.Violated("bounded-resources", "n%d is spinning: it requested an immediate wake-up %d times in a row", seat, spins)
	}
	return nil
}

// CheckNoWritesAfterFatal checks that a process does not start a sync or checkpoint job while
// reporting a fatal error. Such a job would write to the log or store that has just failed.
func CheckNoWritesAfterFatal(seat core.Seat, jobs []*replica.Job) *oracle.Violation {
	for _, j := range jobs {
		if j.Kind == replica.JobSync || j.Kind == replica.JobCheckpoint {
			return oracle.Violated("bounded-resources", "n%d started a %s job while exiting with a fatal error", seat, j.Kind)
		}
	}
	return nil
}

// CheckNoWorkLeft checks that a replica left no work undone after a flush. A second flush at the
// same instant must produce no output and must not request an earlier wake-up. The parameter again
// is the output of the second flush, and wake is the wake-up time that the first flush requested.
func CheckNoWorkLeft(seat core.Seat, now, wake core.Time, again *replica.Output) *oracle.Violation {
	switch {
	case again.Fatal != nil:
		return oracle.Violated("no-work-left", "n%d should have exited in this event loop iteration, but delayed the fatal error until the next event: %v", seat, again.Fatal)
	case len(again.Jobs) > 0:
		return oracle.Violated("no-work-left", "n%d should have started a job in this event loop iteration, but would have delayed it by %s: %v", seat, wake.Sub(now), again.Jobs[0].Kind)
	case len(again.Responses) > 0:
		return oracle.Violated("no-work-left", "n%d should have responded to a client in this event loop iteration, but would have delayed the response by %s", seat, wake.Sub(now))
	case len(again.Send) > 0:
		return oracle.Violated("no-work-left", "n%d should have sent a message in this event loop iteration, but would have delayed it by %s: %s", seat, wake.Sub(now), oracle.Describe(again.Send[0].Msg))
	case again.Wake < wake:
		return oracle.Violated("no-work-left", "n%d requested a wake-up in %s, but has work due in %s", seat, wake.Sub(now), again.Wake.Sub(now))
	}
	return nil
}

// CheckIdleElections checks that an idle cluster started at most limit election campaigns.
func CheckIdleElections(campaigns, limit uint64) *oracle.Violation {
	if campaigns > limit {
		return oracle.Violated("liveness", "an idle cluster started %d election campaigns in %d lease periods, but the limit is %d", campaigns, IdlePeriods, limit)
	}
	return nil
}

// CheckIdleMessages checks that an idle cluster sent at most limit messages.
func CheckIdleMessages(messages, limit uint64) *oracle.Violation {
	if messages > limit {
		return oracle.Violated("liveness", "an idle cluster sent %d messages in %d lease periods, but the limit is %d", messages, IdlePeriods, limit)
	}
	return nil
}

// CheckIdleSyncs checks that an idle cluster synced its logs at most limit times.
func CheckIdleSyncs(syncs, limit uint64) *oracle.Violation {
	if syncs > limit {
		return oracle.Violated("liveness", "an idle cluster synced its logs %d times in %d lease periods, but the limit is %d", syncs, IdlePeriods/2, limit)
	}
	return nil
}

// StoreMaintenance implements the part of the bounded-resources check that covers the store file.
// When no updates arrive, a node may compact and truncate the file for a while, but must then stop
// working on it.
type StoreMaintenance struct {
	Checkpoint core.Instance // instance of the newest checkpoint
	Slices     int           // number of maintenance steps since the newest checkpoint
	Pages      int           // peak file size in pages since the newest checkpoint
}

// MaxSlices returns the maximum number of maintenance slices (bounded units of work) allowed for a
// store file with the given number of pages. Each slice writes at least one page, and some pages
// are moved more than once.
func MaxSlices(pages int) int { return 100 + 10*pages }

// CheckSlice records one step of store maintenance. It returns a violation if the number of steps
// since the newest checkpoint exceeds MaxSlices.
func (u *StoreMaintenance) CheckSlice(seat core.Seat, newest core.Instance, pages int) *oracle.Violation {
	if newest != u.Checkpoint {
		*u = StoreMaintenance{Checkpoint: newest}
	}
	u.Slices++
	u.Pages = max(u.Pages, pages)
	if u.Slices > MaxSlices(u.Pages) {
		return oracle.Violated("bounded-resources", "n%d has run maintenance on a store file of %d pages %d times since the checkpoint at instance %d, with no new updates", seat, u.Pages, u.Slices, newest)
	}
	return nil
}

// CheckFileSize checks that an idle store file has been vacuumed. A vacuum is due once the free
// pages exceed both the vacuum threshold and a quarter of the file. The limit allows 24 extra pages
// for the store's own page lists and the most recently moved pages.
func CheckFileSize(seat core.Seat, pages, used, vacuum int) *oracle.Violation {
	if limit := 24 + max(used+cmp.Or(vacuum, tree.DefaultVacuumPages), used*4/3); pages > limit {
		return oracle.Violated("bounded-resources", "the store file of n%d remains at %d pages with %d in use, but the limit is %d", seat, pages, used, limit)
	}
	return nil
}

// IdlePeriods is the number of lease periods for which an idle cluster is observed.
const IdlePeriods = 4
