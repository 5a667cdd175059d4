package host

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
)

// A Failure explains why a run has failed.
type Failure struct {
	// Cause is the message for the user. Its first line is a summary.
	Cause string
	// Place identifies the responsible code, or is "" if there is none. Two runs with the same bug have the same
	// Place, even if their messages differ.
	Place string
}

// explainPanic returns the failure for a panic of g. The message starts with "panic:" or "fatal error:".
func explainPanic(message string, g goroutine) Failure {
	return Failure{Cause: message + "\n" + strings.TrimSuffix(g.lines(), "\n"), Place: g.innermost().line}
}

// ExplainCrash returns the failure in the output of a process that the Go runtime has ended, and the ID of the
// synctest bubble in which it occurred. The ID is 0 if the output shows no crash in a bubble.
func ExplainCrash(output string) (f Failure, bubble int) {
	start := max(strings.LastIndex("\n"+output, "\npanic: "), strings.LastIndex("\n"+output, "\nfatal error: "), 0)
	crashed := parseGoroutines([]byte("\n" + output[start:]))
	if len(crashed) == 0 {
		return Failure{}, 0
	}
	message, _, _ := strings.Cut(output[start:], "\n")
	return explainPanic(cmp.Or(message, "fatal error"), crashed[0]), crashed[0].bubble
}

// explainBlocked returns the failure of a test in which virtual time cannot advance. The argument holding
// lists the goroutines that cause this by blocking on a socket, a mutex or a channel from outside the
// synctest bubble.
func explainBlocked(holding, all Goroutines) Failure {
	waitsFor := func(what string) bool {
		return slices.ContainsFunc(holding, func(g goroutine) bool { return strings.Contains(g.state, what) })
	}
	others := all.ofProgram().only(func(g goroutine) bool { return strings.Contains(g.state, "(durable)") })
	f := Failure{Place: holding.origins()}
	switch {
	case len(holding.ofProgram()) == 0:
		f.Cause = fmt.Sprintf("simtest: virtual time cannot advance, because a goroutine of a node or a client is blocked outside the simulation:\n%v"+
			"Next: if it waits for a context or a channel of yours, create that inside the test function. "+
			"Otherwise report this as a bug in Arakoon, and include the test and the seed.", holding)
	case waitsFor("IO wait"):
		f.Cause = fmt.Sprintf("simtest: virtual time cannot advance, because the program is blocked on a real socket:\n%v"+
			"The other goroutines of the program are at:\n%v"+
			"Next: use a connection from net.Pipe, or call the server code directly, for example an HTTP handler with httptest.NewRecorder.", holding, others)
	case waitsFor("Mutex"):
		f.Cause = explainMutex(holding, others)
	default:
		f.Cause = fmt.Sprintf("simtest: virtual time cannot advance, because the program is blocked on a channel or sync.WaitGroup that was created outside the test function:\n%v"+
			"Next: create it inside the function that you pass to Run, and derive contexts from that function's t.Context().", holding)
	}
	return f
}

// explainMutex describes goroutines that wait for a mutex. Go does not record who holds a mutex, so the message
// lists the other goroutines of the program, beginning with the most likely holders.
func explainMutex(waiting, others Goroutines) string {
	rank := func(g goroutine) int {
		samePackage := func(w goroutine) bool { return w.innermost().packagePath() == g.innermost().packagePath() }
		switch {
		case !slices.ContainsFunc(waiting, samePackage):
			return 3
		case strings.HasPrefix(g.state, "sync."):
			return 0
		case strings.HasPrefix(g.state, "chan "):
			return 1
		default:
			return 2
		}
	}
	slices.SortStableFunc(others, func(a, b goroutine) int { return cmp.Compare(rank(a), rank(b)) })
	return fmt.Sprintf("simtest: possible deadlock: these goroutines wait for a sync.Mutex or sync.Once that is not released:\n%v"+
		"Unless one of them holds the lock, or an unlock is missing, the holder is among these goroutines (most likely first):\n%v"+
		"Next: find the holder. If it waits for a goroutine that needs the lock, the program would also deadlock in production.\n"+
		"If it only waits for the cluster or a timer, the program may be correct, but virtual time cannot advance. "+
		"In that case, unlock the mutex first, or use a channel with a capacity of 1 as the lock.", waiting, others)
}

// explainBusy returns the failure for a loop that never blocks. The samples are the goroutines that were running at
// each poll. A single sample would often show only a function that the loop calls.
func explainBusy(samples Goroutines, limit time.Duration) Failure {
	origin := mostFrequent(samples, goroutine.origin)[0]
	samples = samples.only(func(g goroutine) bool { return g.origin() == origin })
	const most = 3
	stacks := mostFrequent(samples, goroutine.lines)
	return Failure{Place: origin, Cause: fmt.Sprintf("simtest: busy loop: a goroutine has used %v of CPU time without blocking, so virtual time cannot advance.\n  It was running at:\n%s"+
		"Next: find the loop in these functions. It must sleep before it tries again, and end when its context is done.",
		limit, strings.Join(stacks[:min(len(stacks), most)], "  and at:\n"))}
}

// mostFrequent returns the distinct keys of the goroutines, in descending order of their counts.
func mostFrequent(gs Goroutines, key func(goroutine) string) []string {
	counts := map[string]int{}
	for _, g := range gs {
		counts[key(g)]++
	}
	return slices.SortedFunc(maps.Keys(counts), func(a, b string) int { return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b)) })
}

func explainLeak(left Goroutines) Failure {
	return Failure{Place: left.origins(), Cause: fmt.Sprintf(
		"simtest: goroutine leak: these goroutines are still running more than a minute of virtual time after the test function returned:\n%v"+
			"Next: pass them t.Context(), which is canceled when the test ends, or stop them in t.Cleanup. "+
			"If they wait in a library that takes no context, close its client in t.Cleanup.", left)}
}

// explainLeftovers returns the failure for goroutines that outlive the clients and the nodes.
func explainLeftovers(left Goroutines) Failure {
	ofClients := left.only(func(g goroutine) bool {
		return g.calls("realnet/client.") || g.calls("go.etcd.io/etcd/client/") || g.calls("grpcsync.")
	})
	if len(ofClients) > 0 {
		return Failure{Cause: fmt.Sprintf("simtest: goroutine leak: a client was still open when the test ended:\n%v"+
			"Next: close every client that you create from ClientConfig.", ofClients)}
	}
	return Failure{Cause: fmt.Sprintf("simtest: these goroutines are still running more than a minute of virtual time after their node was closed:\n%v"+
		"Next: report this as a bug in Arakoon, and include the test and the seed.", left)}
}

// explainTimeout returns the failure of a program that has not ended in time. Its last call began at lastCall.
func explainTimeout(timeout time.Duration, lastCall int64, waiting Goroutines) Failure {
	if time.Duration(lastCall) < timeout/2 {
		return Failure{Place: waiting.origins(), Cause: fmt.Sprintf(
			"simtest: possible deadlock: the test timed out after %v of virtual time, and has made no call since %s.\nIts goroutines are blocked at:\n%v"+
				"Next: check what these goroutines wait for. If the test needs more time, increase Config.Timeout.", timeout, history.FormatTime(lastCall), waiting)}
	}
	return Failure{Cause: fmt.Sprintf("simtest: the test timed out after %v of virtual time, although it still makes calls.\nIts goroutines are at:\n%v"+
		"Next: check why they do not finish. If the test needs more time, increase Config.Timeout.", timeout, waiting)}
}
