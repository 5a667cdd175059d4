package main

import (
	"slices"

	"github.com/openvstorage/arakoon-go/sim/spectrace"
)

// corruption is a modification that makes a valid trace invalid. Its apply function returns the
// modified trace and the index of the line that TLC must reject. It returns false if the trace
// contains no suitable line.
type corruption struct {
	name  string
	apply func(lines []spectrace.Line) ([]spectrace.Line, int, bool)
}

// corruptions lists the modifications that trace validation must detect. Each represents a way in
// which the core could violate the protocol or report its actions incorrectly.
var corruptions = []corruption{
	{"a line is dropped", dropLine},
	{"a commit before its votes", earlyCommit},
	{"a vote before its sync", voteBeforeSync},
	{"a wrong value is proposed again", change("Master", "vals", func(l *spectrace.Line) bool { return len(l.List("vals")) > 0 })},
	{"a wrong value is accepted", change("Accept", "v", always)},
	{"a minority elects a master", change("Master", "q", hasMultiNodeQuorum)},
	{"a ballot is used twice", startsAgain},
	{"a lease before its grants", earlyHold},
	{"a read served by a non-master", readElsewhere},
	{"a stale read", staleRead},
	{"restart with too high a commit index", restartAhead},
	{"catch-up copies a wrong value", change("Take", "v", always)},
	{"a grant is dropped without a release", dropUnreleased},
	{"a candidacy before a grant has ended", earlyStart},
}

func always(*spectrace.Line) bool { return true }

// hasMultiNodeQuorum reports whether the election in trace line l had a quorum of more than one
// node. It is used to exclude single-voter clusters, in which a node legitimately elects itself.
func hasMultiNodeQuorum(l *spectrace.Line) bool { return len(l.List("q")) > 1 }

// change returns a function that corrupts one field of a trace. It modifies the last line that has
// the given action and for which fits returns true. A quorum field is reduced to the acting node
// alone. Any other field is set to a value that was never proposed.
func change(action, field string, fits func(*spectrace.Line) bool) func([]spectrace.Line) ([]spectrace.Line, int, bool) {
	return func(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
		for i := len(lines) - 1; i >= 0; i-- {
			l := &lines[i]
			if l.Action != action || !fits(l) {
				continue
			}
			var other []int
			switch list := l.List(field); {
			case field == "q":
				other = []int{l.Node}
			case list != nil:
				other = slices.Clone(list)
				other[0] = 1_000_000
			default:
				other = []int{1_000_000}
			}
			return replaced(lines, i, l.With(field, other...)), i, true
		}
		return nil, 0, false
	}
}

func replaced(lines []spectrace.Line, i int, l spectrace.Line) []spectrace.Line {
	c := slices.Clone(lines)
	c[i] = l
	return c
}

// dropLine corrupts a trace by removing a Learn step. The node's next step then reports a commit
// index that the node cannot have reached.
func dropLine(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	for i := range lines {
		if lines[i].Action != "Learn" {
			continue
		}
		for k := i + 1; k < len(lines); k++ {
			if lines[k].Node != lines[i].Node || lines[k].Action == "Tick" {
				continue
			}
			if next := lines[k].Action; next == "Hand" || next == "Sync" || next == "Grant" {
				return slices.Delete(slices.Clone(lines), i, i+1), k - 1, true
			}
			break
		}
	}
	return nil, 0, false
}

// move returns a copy of lines in which the line at index i has been moved to index k.
func move(lines []spectrace.Line, i, k int) []spectrace.Line {
	l := lines[i]
	return slices.Insert(slices.Delete(slices.Clone(lines), i, i+1), k, l)
}

// earlyCommit corrupts a trace so that an instance is committed directly after it is proposed,
// before any votes.
func earlyCommit(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	for i := range lines {
		l := &lines[i]
		if l.Action != "Propose" || l.Num("com") != l.Num("i")-1 {
			continue
		}
		for k := i + 1; k < len(lines); k++ {
			if lines[k].Action == "Commit" && lines[k].Node == l.Node {
				return move(lines, k, i+1), i + 1, true
			}
		}
	}
	return nil, 0, false
}

// voteBeforeSync corrupts a trace so that a master commits an instance before its own vote is
// synced to disk. It picks a commit that at most one other node had accepted, so that with three
// voters the master's vote was required.
func voteBeforeSync(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	for i := 1; i < len(lines); i++ {
		l := &lines[i]
		if l.Action != "Commit" || lines[i-1].Action != "Sync" || lines[i-1].Node != l.Node {
			continue
		}
		others := 0
		for k := range i {
			if a := &lines[k]; a.Action == "Accept" && a.Num("i") == l.Num("com") && a.Num("b") == l.Num("b") {
				others++
			}
		}
		if others <= 1 && unsyncedProposal(lines[:i-1], l) {
			return move(lines, i-1, i), i - 1, true
		}
	}
	return nil, 0, false
}

// unsyncedProposal reports whether the master has proposed the instance of its commit within lines, and has not synced
// since. After an earlier sync, its vote would count even without the sync that precedes the commit.
func unsyncedProposal(lines []spectrace.Line, commit *spectrace.Line) bool {
	for _, l := range slices.Backward(lines) {
		if l.Node == commit.Node && l.Action == "Sync" {
			return false
		}
		if l.Node == commit.Node && l.Action == "Propose" && l.Num("i") == commit.Num("com") {
			return true
		}
	}
	return false
}

// startsAgain corrupts a trace so that a candidate campaigns twice in the same ballot.
func startsAgain(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	for i := range lines {
		if lines[i].Action == "Start" {
			return slices.Insert(slices.Clone(lines), i+1, lines[i]), i + 1, true
		}
	}
	return nil, 0, false
}

// earlyHold corrupts a trace so that a master holds its lease directly after requesting it, before
// any node has granted it.
func earlyHold(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	for i := range lines {
		for k := i + 1; k < len(lines) && lines[i].Action == "LeaseReq"; k++ {
			if lines[k].Action == "Hold" && lines[k].Num("b") == lines[i].Num("b") && lines[k].Num("r") == lines[i].Num("r") {
				return move(lines, k, i+1), i + 1, true
			}
		}
	}
	return nil, 0, false
}

// readElsewhere corrupts a trace by attributing a read to a node other than the master that served
// it.
func readElsewhere(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	for i := range lines {
		if lines[i].Action != "Read" {
			continue
		}
		for k := i - 1; k >= 0; k-- {
			if lines[k].Node != lines[i].Node && lines[k].Action != "Tick" {
				l := lines[k]
				l.Action = "Read"
				l.Fields = append(slices.Clone(l.Fields), spectrace.Field{Name: "i", Ints: []int{l.Num("com")}})
				return replaced(lines, i, l), i, true
			}
		}
	}
	return nil, 0, false
}

// restartAhead corrupts a trace so that a node restarts with a commit index that it never reached.
func restartAhead(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	for i := range lines {
		if l := &lines[i]; l.Action == "Crash" {
			return replaced(lines, i, l.With("com", l.Num("com")+50)), i, true
		}
	}
	return nil, 0, false
}

// dropUnreleased corrupts a trace by removing a leadership transfer. A node then drops its lease
// grant even though the master never released the lease.
func dropUnreleased(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	for i := range lines {
		if lines[i].Action != "HandOver" {
			continue
		}
		for k := i + 1; k < len(lines); k++ {
			if lines[k].Action == "Release" {
				return slices.Delete(slices.Clone(lines), i, i+1), k - 1, true
			}
		}
	}
	return nil, 0, false
}

// earlyStart corrupts a trace so that a node campaigns before the lease that it last granted has
// expired.
func earlyStart(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	for i := range lines {
		if lines[i].Action != "Start" {
			continue
		}
		grant := lastGrant(lines, i)
		if grant < 0 {
			continue
		}
		c := slices.Clone(lines)
		for k := grant; k < i; k++ {
			if c[k].Action == "Tick" {
				c[k] = c[k].With("d", 0)
			}
		}
		return c, i, true
	}
	return nil, 0, false
}

// lastGrant returns the index of the most recent lease grant by the node that acts in trace line i.
// It returns -1 if there is none or if the grant may have ended since. It also returns -1 if any
// node campaigned or promised in between.
func lastGrant(lines []spectrace.Line, i int) int {
	for k := i - 1; k >= 0; k-- {
		mine := lines[k].Node == lines[i].Node
		switch lines[k].Action {
		case "Grant":
			if mine {
				return k
			}
		case "Start", "Promise":
			return -1
		case "Crash", "Release", "GiveUp":
			if mine {
				return -1
			}
		}
	}
	return -1
}

// staleRead corrupts a trace so that a read observes an older instance than the preceding read.
func staleRead(lines []spectrace.Line) ([]spectrace.Line, int, bool) {
	shown := 0
	for i := range lines {
		if lines[i].Action != "Read" {
			continue
		}
		if shown > 1 {
			l := lines[i].With("i", shown-1)
			return replaced(lines, i, l), i, true
		}
		shown = lines[i].Num("i")
	}
	return nil, 0, false
}
